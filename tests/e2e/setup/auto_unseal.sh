#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `setup --auto-unseal` gives a member an unseal key, which outlasts a new CO password, and ends with one command.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
{ clock_shift_begin && own_machine; } || { skip "automatic unsealing" "it needs root and an overlay file system"; e2e_finish; }
t "one member is up" eval 'MEMBERS=1 up && machine_member m1 && new_pin second'
t "automatic unsealing is set up" set_up m1 co
t "no password is stored" test ! -e /etc/ringkeep/co.cred
t "the CO password changes" change_co co second
t "the member unseals itself" unseals
t "the check fails without the key, and passes after its fix" with_systemd breaks auto-unseal "the core does not have the unseal key" \
    admin m1 cluster remove-unseal-key -- --co-pin-file "$(pin second)"
e2e_finish
