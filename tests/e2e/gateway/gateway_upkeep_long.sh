#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests a gateway's unattended work: logging in again and scheduled rotation. Also runs every route and login through
# the Secure Trusted Channel.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
clock_shift_begin && shifts=yes
MEMBERS=1 gateways_up
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
restart() { gateway_stop gateway && gateway_stop gateway2 && gateway_start gateway && gateway_start gateway2; }

with_stc() {
    client stc register demo gateway "$DIR/client/client.crt" --pin-file "$(pin demo)" &&
        sed -i '/^\[client\]/a stc = yes' "$DIR/client/ringkeep.conf" && krso --policy 37=1 && restart
}
t "the keyring enforces STC" with_stc
checks routes.py
checks logins.py

new_password() {
    (umask 077 && printf '\xef\xbb\xbfanother-password\r\n' >"$(pin new)") &&
        client keyring password demo --pin-file "$(pin demo)" --new-pin-file "$(pin new)" --end-sessions &&
        wait_ok 10 "the end of the login" grep 'wrong password' "$DIR/gateway/gateway.log" &&
        refused_text 22 503 vault_api transit/encrypt/app '{"plaintext": ""}' && mv "$(pin new)" "$(pin demo)" &&
        retry_ok 10 "a new login" vault_api transit/encrypt/app '{"plaintext": ""}'
}
t "a gateway whose sessions were ended logs in with the new password" new_password

on_schedule() { # restarts the gateways, which check for due keys at startup
    vault_api transit/keys/hourly '{"auto_rotate_period": "1h"}' && clock_shift 3700 && restart &&
        wait_ok 10 "the rotation" grep 'on schedule' "$DIR"/gateway*/gateway.log && sleep 2 &&
        is "$(vault_api transit/keys/hourly | jq .data.latest_version)" 2
}
if [ -n "${shifts:-}" ]; then
    t "two gateways rotate a due key once" on_schedule
else
    skip "scheduled rotation" "the clock cannot be shifted here"
fi
e2e_finish
