#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Gateways at their limits and under faults: large data, a greedy token, a wrong password, a full log, the Crypto
# User's role, 1,000 concurrent rotations while the leader is killed, and a cluster that goes away and returns.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
gateways_up
checks stress.py every_ciphertext_fits_a_decrypt_request a_slow_sender_gets_408 a_token_overtakes_a_greedy_one

third=https://127.0.0.1:$((BASE + 1817))
answers() { # answers STATUS ADDRESS PATH [CURL OPTIONS]
    is "$(curl -sS -o "$DIR/answer" -w '%{http_code}' --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" "$2/v1/$3" "${@:4}")" "$1" ||
        { cat "$DIR/answer"; return 1; }
}
encrypts() { answers "$1" "$2" "${3:-transit}/encrypt/aes256-gcm96" -d '{"plaintext":""}'; }
secret() { (umask 077 && echo "$2" >"$(pin "$1")"); }

wrong_password() {
    secret first first-password && secret cu users-password && secret mounted wrong-password &&
        client role set demo cu --pin-file "$(pin demo)" --new-pin-file "$(pin first)" &&
        client keyring password demo --role cu --pin-file "$(pin first)" --new-pin-file "$(pin cu)" &&
        sibling gateway3 $((BASE + 1817)) || return 1
    printf '[mount2]\nname = use\nkeyring = demo\nrole = cu\npin_file = %s\n' "$(pin mounted)" >>"$DIR/gateway3/gateway.conf"
    gateway_start gateway3 && wait_ok 10 "the refusal" grep 'wrong password' "$DIR/gateway3/gateway.log" &&
        encrypts 503 "$third" use && answers 503 "$third" "sys/health?strict=true" && sleep 3 || return 1
    is "$(cat "$DIR"/m*/log/ringkeepd.log | grep -c PIN_INCORRECT)" 1 && cp "$(pin cu)" "$(pin mounted)" &&
        retry_ok 10 "the login" encrypts 200 "$third" use
}
t "a wrong password is tried once, and a corrected one needs no restart" wrong_password
t "a Crypto User's mount cannot rotate" answers 403 "$third" use/keys/aes256-gcm96/rotate -X PUT

full_log() {
    # no retry: it waits for the refusal
    ln -sf /dev/full "$DIR/gateway3/access.log" && kill -HUP "$(gateway_pid gateway3)" &&
        wait_ok 10 "refusals" encrypts 503 "$third" && rm "$DIR/gateway3/access.log" && kill -HUP "$(gateway_pid gateway3)" &&
        wait_ok 10 "the kept line" grep '"encrypt".*"status":200' "$DIR/gateway3/access.log" && encrypts 200 "$third"
}
t "the gateway refuses requests while its access log is full, and loses no log line" full_log
gateway_stop gateway3

first=$(leader)
expect_death KILL "$(daemon_pid "$first")" "$(member_pid "$first")"
LEADER_PIDS="$(daemon_pid "$first") $(member_pid "$first")" checks stress.py two_gateways_rotate_while_the_leader_dies
mapfile -t rest < <(members | grep -vx "$first")
stop_member "${rest[0]}"
checks stress.py keys_work_without_a_majority
stop_member "${rest[1]}"
t "the gateway's health check returns 503 when all members are down" wait_ok 30 "status 503" answers 503 "$VAULT_ADDR" sys/health
t "the cluster returns" up
t "the gateway recovers by itself" retry_ok 30 "an encryption" encrypts 200 "$VAULT_ADDR"
sealed=$(jq -c '.data | {ciphertext}' "$DIR/answer")
t "it rewraps again" retry_ok 30 "a rewrap" answers 200 "$VAULT_ADDR" transit/rewrap/aes256-gcm96 -d "$sealed"
e2e_finish
