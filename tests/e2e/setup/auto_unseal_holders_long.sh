#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A CO with key holders sets up automatic unsealing, and an unseal key outlasts their enrollment.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
{ clock_shift_begin && own_machine; } || { skip "automatic unsealing" "it needs root and an overlay file system"; e2e_finish; }
t "one member unseals itself" eval 'MEMBERS=1 up && machine_member m1 && set_up m1 co'
t "the CO gets key holders" eval 'token_holders alice bob carol && enroll co --co-pin-file "$(pin co)" --out co.quorum'
t "the key still unseals" unseals
first=$(member_field m1 unseal_key)
t "the former password makes no key" refused 4 set_up m1 co
t "two holders make a new one" with_systemd quorum "alice bob" setup --auto-unseal --ped co
t "it has replaced the first" prints_no "$first" member_field m1 unseal_key
t "the new key unseals" unseals
t "the check passes" passes
e2e_finish
