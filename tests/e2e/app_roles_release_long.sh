#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 gives an application the officer's password. The steps of
# docs/reference/upgrade-from-older-releases.md find and undo that.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
export MEMBERS=1
tree=$(release_tree fb4f5ef4) || { skip "the applications of 0.6.0" "this checkout lacks its commit"; e2e_finish; }
old() { BUILD=$tree/build/dev BIN=$tree/build/dev "$@"; }
upgrade() { stop_member m1 && up; }
has_version() { [ "$(admin m1 --json status | jq .cluster_version)" -ge "$1" ]; }
is_officers() { "$BUILD/ringkeep" key list web --config "${2:-manager}/ringkeep.conf" --role krco --pin-file "$1"; }
t "0.6.0 is built" release_build fb4f5ef4 programs
t "0.6.0 starts a cluster" old "$tree/deploy/up.sh"
t "it adds an application" old add web --key tls
t "it adds a manager" old add manager --keyring web --role krco
t "it gives the application the manager's password" old rotate web --new-pin-file manager/pin
t "that rotation ends" old rotate web --end-old --force
t "the application logs in as the officer" is_officers web/pin web
cp -p web/pin leaked
t "the member is upgraded" upgrade
t "it records roles" wait_ok 30 "cluster version 9" has_version 9
t "the application's role is recorded" admin m1 keyring assign web web --role cu "${po[@]}"
t "the manager's role is recorded" admin m1 keyring assign web manager --role krco "${po[@]}"
t "the check finds the leak" is_officers web/pin
t "the application gets a password of its own" rotate web --officer-file web.officer.pin
t "the officer's rotation gives no advice to share it" prints_no 'shared with' rotate manager --role krco
t "the application restarts" signs web
t "the manager restarts" signs manager web
t "the application's old password ends" rotate web --end-old
t "the officer's old password ends" rotate manager --role krco --end-old
t "the check passes" refused_text 4 'wrong password' is_officers web/pin
t "the leaked password is refused" refused_text 4 'wrong password' is_officers leaked
e2e_finish
