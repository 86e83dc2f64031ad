#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 stored the hold as an ordinary role, and gave it to an account. The hold is honored, so this build stays
# sealed. The last release gives the account another role, and the hold can then be ended.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../lib/recorded.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
starts_sealed() { start_member m1 && wait_ok 60 m1 member_is m1 sealed; }
use_release "$LAST_RELEASE"
use_recording hold-role
t "the member starts" starts_sealed
t "its version is held" version_stays "8 yes"
t "finalize names the mistake" refused_text 1 'an account has the reserved role' admin m1 cluster finalize
t "the member returns to the last release" old restart_alone
t "a key is used" old eval 'user key create demo files && user encrypt demo files --in plain --out sealed'
t "the account gets another role" old po m1 account role rita monitor
t "the member is upgraded again" eval 'stop_member m1 && starts_sealed'
t "root finalizes" admin m1 cluster finalize
t "the version rises" version_rises
t "the member is unsealed" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "a key from before does not pass for never used" refused_text 0 '^last_used +(none since|unknown)' user key show demo files
t "it decrypts" eval 'user decrypt demo files --in sealed | cmp - plain'
e2e_finish
