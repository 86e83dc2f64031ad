#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Concurrent `app add` commands succeed, or exit with 6 because the application exists. FULL=1 runs 50 at once.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_apps.sh
. "$here/tests/lib/kmip_apps.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
COUNT=${FULL:+50}
COUNT=${COUNT:-4}
t "a gateway is set up" kmip_setup gateway 1 --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)"
plain() { admin m1 app add "$@" --po-pin-file "$(pin po)" --co-pin-file "$(pin co)"; }
kmip() { app add "$@" --fetch-keys; }
transit() { "$BUILD/ringkeep" app add "$@" --transit --gateway gateway/gateway.conf; }

# at_once COMMAND...: prints the sorted exit codes of COUNT runs. Each replaces @ with its number, and has the directory own-@.
at_once() {
    local n
    for n in $(seq "$COUNT"); do
        mkdir -p "own-$n"
        { "${@//@/$n}" </dev/null >"own-$n/log" 2>&1; echo $?; } &
    done | sort -n | xargs
}
codes() { yes "$1" | head -n "$2" | xargs; }
exits() { is "$(at_once "${@:2}")" "$1" || { grep -h '^ringkeep: ' own-*/log | sort | uniq -c; return 1; }; }
all_exit() { exits "$(codes "$1" "$COUNT")" "${@:2}"; }
one_wins() { exits "0 $(codes 6 $((COUNT - 1)))" "$@"; }

# A queue that moves is waited for, even beyond the minute after which a command gives up on a stuck one.
if [ -n "${FULL:-}" ]; then
    mkdir queue
    flock queue bash -c 'while [ $SECONDS -lt 70 ]; do touch queue queued; sleep 5; done' &
    t "a queue has formed" wait_ok 10 "the lock" test -e queued
    transit patient --out queue/transit >patient.log 2>&1 &
    patient=$!
fi
t "different names" all_exit 0 plain plain-@
t "one name and directory, with an officer's file" all_exit 0 plain same --officer-file same.pin
t "different names that share a new officer's file" all_exit 0 plain shared-@ --out own-@/shared --officer-file shared.pin
# As if they ran in turn, those that already find the winner's keyring exit with 2, because they lack its password.
contested() { at_once plain contested --out own-@/contested --officer-file own-@/contested.pin | tee /dev/stderr | grep -Ex '0( [26])+'; }
t "one name and different directories" contested
t "the application exists" admin m1 app show contested
racer() { plain "racer-$1" --keyring raced --out "own-$1/racer" --officer-file "own-$1/raced.pin"; }
t "different names and directories for one new keyring" exits "0 $(codes 2 $((COUNT - 1)))" racer @
t "the losers are told why" is "$(grep -lE 'another command has just created keyring|keyring raced (exists|already has|still has)' own-*/log | wc -l)" $((COUNT - 1))
follows_advice() {
    local winner loser
    winner=$(dirname "$(grep -l '^application ' own-*/log)") loser=$(dirname "$(grep -L '^application ' own-*/log | head -n 1)")
    mkdir -p "$loser/racer" && cp "$winner/raced.pin" "$loser" && cp "$winner/racer/pin" "$loser/racer" && racer "${loser#own-}"
}
t "one of them succeeds with the winner's passwords" follows_advice
t "KMIP: different names" all_exit 0 kmip kmip-@ --out own-@/kmip
t "KMIP: one name and directory" all_exit 0 kmip same --out kmip-same
t "its key is that of its certificate" is "$(openssl pkey -in kmip-same/client.key -pubout)" "$(openssl x509 -in kmip-same/client.crt -noout -pubkey)"
t "KMIP: one name and different directories" one_wins kmip contested --out own-@/kmip-contested
t "transit: different names that share a new key" all_exit 0 transit transit-@ --key shared --out own-@/transit
t "transit: one name and directory" all_exit 0 transit same --out transit-same
t "that application has one token" refused_text 0 'tokens +1$' "$BUILD/ringkeep" app show same --transit --gateway gateway/gateway.conf
t "transit: one name and different directories" all_exit 0 transit twin --key twin --out own-@/twin
t "each has a token" refused_text 0 "tokens +$COUNT\$" "$BUILD/ringkeep" app show twin --transit --gateway gateway/gateway.conf
if [ -n "${FULL:-}" ]; then
    wait "$patient"
    t "a command has waited its turn" is $? 0
fi
gateway_stop gateway
e2e_finish
