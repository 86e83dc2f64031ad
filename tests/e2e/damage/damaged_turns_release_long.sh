#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Repairs stores in a cluster that mixes this build with the last release.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/flipped_keys.sh
. "$here/tests/lib/flipped_keys.sh"
# shellcheck source=tests/lib/damaged_turns.sh
. "$here/tests/lib/damaged_turns.sh"
use_release "$LAST_RELEASE"
upgrade() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1" member_is "$1" authorized; }
MEMBERS=3 step "the last release starts three members" old "$tree/deploy/up.sh"
old turns_setup
step "m1 is upgraded" upgrade m1
signer_begin
t "m1 is damaged" damage m1
t "all old data decrypts" all_decrypt m1
t "m1 is repaired from the old release" are_repaired m1

a_day_passes
t "m3 stops" stop_member m3
t "m1 and m2 are damaged" damage m1 m2
t "each serves the other's key" all_decrypt m1 m2
t "the old release sees m1's damage" wait_ok 60 "the status" waiting_at m2 "m1 m2"
t "m3 is upgraded" upgrade m3
t "both are repaired" are_repaired m1 m2
t "the repairs did not overlap" took_turns
t "all old data decrypts at every member" all_decrypt m1 m2 m3
signer_end
e2e_finish
