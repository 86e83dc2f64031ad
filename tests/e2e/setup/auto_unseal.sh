#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A new CO password ends automatic unsealing. The change, status and the checklist say so, without a login attempt.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
{ clock_shift_begin && own_machine; } || { skip "automatic unsealing" "it needs root and an overlay file system"; e2e_finish; }
t "one member is up" eval 'MEMBERS=1 up && machine_member m1 && new_pin second && new_pin third'
t "a change says nothing of a service that is not set up" prints_no unsealing eval 'change_co co second 2>&1'
t "automatic unsealing is set up" set_up m1 second
t "the change names the member and the command" \
    refused_text 0 "previous CO password on m1; .* run: ringkeep setup --auto-unseal" change_co second third
t "the checklist reports it" wait_ok 20 "the finding" says auto-unseal "outdated CO password on m1"
t "status reports it" reports m1 "automatic unsealing has an outdated CO password on m1"
t "its summary has the command on one line" refused_text 0 "^ *or run there: ringkeep setup --auto-unseal$" admin m1 status
t "the service leaves the outdated password untried" refused_text 4 "is not tried again" run_service
t "none of that has cost an attempt" co_attempts_are m1 10
t "the fix stores the new password" with_systemd fixes auto-unseal --co-pin-file "$(pin third)"
t "the check fails after a change, and passes after its fix" \
    with_systemd breaks auto-unseal "outdated CO password" change_co third co -- --co-pin-file "$(pin co)"
e2e_finish
