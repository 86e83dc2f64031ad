#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades three members of the last release under a running application. The cluster keeps that release's defaults while its
# version is held, can be rolled back meanwhile, and has the safe defaults once the version rises.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/stale.sh
. "$here/tests/lib/stale.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
cd "$DIR" || exit 1
at() { echo "$DIR/client/ringkeep.conf"; }
has() { admin "$1" status --verbose | grep -E -- "$2"; }
grace_is() { is "$(admin m1 --json policy list demo | jq '.rows[] | select(.name == "key_grace_days") | .value')" "$1"; }
destroys() { make_key "$1" && user key destroy demo "$1"; }
guess() { secret guess.data "the-wrong-guess-$1" && "${@:2}"; }
locks_key() { for n in {1..10}; do guess "$n" refused 4 sign_with m1 owned guess.data || return; done; }
guesses_so() { for n in {1..3}; do guess "$n" refused 4 so_login m2 --so-pin-file guess.data || return; done; }
records_first_use() { admin m1 audit status | grep -w first; }
secret right.data the-right-data

use_release "$LAST_RELEASE"
MEMBERS=3 step "the last release starts a cluster of three" old "$tree/deploy/up.sh"
step "it has that release's version" wait_ok 30 "the version" version_is "$(command_version "$tree") no"
step "it gets a recovery key" old po m1 backup key 1 alice --out shares
step "it gets a key with authorization data" old owned_key owned
step "wrong values lock that key" old locks_key
t "the right value is refused" old refused 4 sign_with m1 owned right.data
step "the version is held" old po m1 cluster hold
application_begin

for m in $(members); do step "$m is upgraded" replace "$m"; done
t "the held cluster has no grace period" grace_is 0
t "it has no backup schedule" status_lacks m1 '^backup_every_hours'
t "its audit classes are unchanged" prints_no '\bfirst\b' admin m1 audit status
t "a key is destroyed" destroys held
t "three wrong HSM SO passwords are refused" guesses_so
t "their core keeps its keys" member_is m2 authorized
for m in $(members); do step "$m is rolled back" old replace "$m"; done
t "the last release finds no deleted key" old refused 5 user key undelete demo held
t "the members agree" digests_agree

for m in $(members); do step "$m is upgraded again" replace "$m"; done
step "the upgrade is made permanent" po m1 cluster finalize
t "the keyring has seven days of grace" grace_is 7
t "the last release's command line destroys a key" old destroys risen
t "it undeletes that key" old user key undelete demo risen
t "the locked key signs again" sign_with m1 owned right.data
for m in $(members); do t "$m takes daily backups" wait_ok 30 "the schedule" has "$m" '^backup_every_hours +24$'; done
t "first uses are recorded" wait_ok 30 "the class" records_first_use
t "a member is removed" po m1 member remove m3
t "both remaining members vote" wait_ok 60 "two voters" voters m1 2
application_end
e2e_finish
