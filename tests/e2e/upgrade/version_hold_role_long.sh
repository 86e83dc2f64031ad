#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 stored the hold as an ordinary role, and gave it to an account. The hold is honored, and release 1.0.0 can end it.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
use_release "$LAST_RELEASE"
use_recording hold-role
t "the member starts" eval 'start_member m1 && wait_ok 60 m1 member_is m1 sealed'
t "its version is held" version_stays "8 yes"
t "finalize names the mistake and the way out" refused_text 1 'an account has the reserved role.*release 1.0.0' admin m1 cluster finalize
t "a dry run of finalize names the mistake too" refused_text 1 'an account has the reserved role.*release 1.0.0' admin m1 cluster finalize --dry-run
t "that release starts" old restart_alone
t "a key is used" old eval 'user key create demo files && user encrypt demo files --in plain --out sealed'
t "the account gets another role" old po m1 account role rita monitor
t "this release starts again" eval 'stop_member m1 && start_member m1 && wait_ok 60 m1 member_is m1 sealed && await_role leader'
t "root finalizes" admin m1 cluster finalize
t "the version rises" version_rises
t "the member is unsealed" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "a key from before does not pass for never used" refused_text 0 '^last_used +(none since|unknown)' user key show demo files
e2e_finish
