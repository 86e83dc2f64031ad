#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A forked child's login is deferred only with its parent's password, and gives no access before the core's check.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
MEMBERS=1 WORKERS=1 t "a cluster of one is up" up
t "a key is generated" make_key k
t "delays begin with the second failure" krso --policy max_failed=2
echo another-password >other.pin && chmod 600 other.pin
log_in() { client key list demo --pin-file "$1"; }
delay() { for _ in 1 2 3; do wait_ok 20 "a checked attempt" refused_text 4 'wrong password' log_in "$(pin po)" || return; done; }
is_prompt() { admin m1 --json keyring roles demo | jq -e 'all(.rows[]; .wait_s == 0)'; }
delay_ends() { wait_ok 20 "the end of the delay" is_prompt && log_in "$(pin demo)"; }
outdate() { client keyring password demo --pin-file "$(pin demo)" --new-pin-file other.pin; }
change_back() { client keyring password demo --pin-file other.pin --new-pin-file "$(pin demo)"; }
spent_one() { is "$(admin m1 --json keyring roles demo | jq '[.rows[].tries_left] | min')" 1; }
deferred=(load login fork load delay login_deferred)

t "without relogin, no login is deferred" lives load login fork load delay login_delayed delay_ends
set_relogin client/ringkeep.conf
t "a deferred login signs only after its check, also in a grandchild" lives "${deferred[@]}" fork load login_deferred delay_ends sign
t "a logout ends a deferred login, and no other is deferred" lives "${deferred[@]}" logout login_delayed delay_ends logged_out
t "an outdated password is tried once" lives "${deferred[@]}" delay_ends outdate logged_out logged_out spent_one change_back logged_out
t "a child's wrong password is reported" lives load login fork load outdate login_refused logged_out spent_one change_back
t "passwords may no longer be kept" krso --policy activation=0
t "with activation=0, no login is deferred" lives load login fork load delay login_delayed
e2e_finish
