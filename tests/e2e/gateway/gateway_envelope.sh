#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Concurrent data keys and derived keys, in a keyring and in an HA group: known answers, guards, a new login, and failover.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
WORKERS=1 RINGKEEP_DEBUG=1 gateways_up
cd "$DIR" && umask 077 || exit
for name in one two; do t "the keyring $name is created" domain_keyring $name; done
t "they form a group" as_user hagroup create both one two
t "the first, which stores the tokens, is its standby" as_user hagroup standby both one on

checks envelope.py derived_keys_give_the_released_answers guards_reach_a_used_context data_keys_survive_a_new_login
first=$(leader)
expect_death KILL "$(daemon_pid "$first")" "$(member_pid "$first")"
OUTAGE="kill -KILL $(daemon_pid "$first") $(member_pid "$first")" checks envelope.py data_keys_survive_a_failover

mount_group() {
    local name
    for name in gateway gateway2; do
        gateway_stop $name && sed -i 's/^keyring = demo/keyring = both/' $name/gateway.conf && gateway_start $name || return
    done
    rm gateway/token && gateway_write_env gateway
}
t "the gateways switch to the group" mount_group
# shellcheck source=/dev/null
. gateway/env
export KEYRING=both
checks envelope.py derived_keys_give_the_released_answers guards_reach_a_used_context
survivor=$(members | grep -vx -m1 "$first") # the killed member cannot confirm, so the command exits with 8
OUTAGE="$(declare -f admin admin_options); admin $survivor keyring unassign two demo-client --po-pin-file $(pin po) >/dev/null && exit 1; [ \$? = 8 ]" \
    checks envelope.py data_keys_survive_a_failover
e2e_finish
