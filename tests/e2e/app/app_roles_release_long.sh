#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 gave an application the officer's password. The steps of
# docs/operations/old-data.md find and undo that.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
is_officers() { "$BUILD/ringkeep" key list web --config "${2:-manager}/ringkeep.conf" --role krco --pin-file "$1"; }
use_recording shared-password
cp -p web/pin leaked
t "the member starts" start_recorded
t "its version rises" version_rises
t "the application logs in as the officer" is_officers web/pin web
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
