#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 stored the hold as an ordinary role, and gave it to an account. The hold is honored, and can be ended.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../lib/recorded.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
user() { client "$@" --pin-file "$(pin demo)"; }
use_recording hold-role
t "the member starts" start_recorded
t "its version is held" version_stays "8 yes"
t "a key is used" eval 'user key create demo files && user encrypt demo files --in plain --out sealed'
t "allowing a reset of the PO waits for version 9" refused_text 1 '"RELEASE"' po m1 --json po allow-reset on
t "forbidding it succeeds" po m1 po allow-reset off
t "a listing says that uses are not kept yet" refused_text 0 'until its upgrade is final' user key list demo --keys
t "it shows the uses since the start" refused_text 0 '^last_used +20' user key show demo files
t "the member restarts" restart_alone
t "finalize names the mistake" refused_text 1 'an account has the reserved role' po m1 cluster finalize
t "the account gets another role" po m1 account role rita monitor
t "the PO finalizes" po m1 cluster finalize
t "the version rises" version_rises
t "a key from before does not pass for never used" refused_text 0 '^last_used +(none since|unknown)' user key show demo files
e2e_finish
