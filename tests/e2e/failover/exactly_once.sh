#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Drops the reply to a key creation, before or after the commit, and retries the request at another member and after
# the leader dies. Each request must create exactly one key, identical on all members.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
wanted=150
t "a cluster of three is up" up
second_client() {
    admin m1 client register other --out "$DIR/other" --po-pin-file "$(pin po)" &&
        admin m1 keyring assign demo other --po-pin-file "$(pin po)"
}
t "a second client is assigned the keyring" second_client
ids() { admin "$1" --json objects demo | python3 -c 'import json,sys; [print(r["id"]) for r in json.load(sys.stdin)["rows"]]' | sort; }
empty() { is "$(admin m1 --json objects demo | json 'len(d["rows"])')" 0; }
t "the keyring is empty" empty

address() { printf '127.0.0.1:%s' $((1792 + BASE + 10 * (${1#m} - 1))); }
coproc once { "$BUILD/tests/standalone/raw_once" "$RINGKEEP_CONF" "$DIR/other/ringkeep.conf" demo "$(pin demo)" "$wanted" \
    "$(address m1)" "$(address m2)" "$(address m3)" 2>&1; }
# shellcheck disable=SC2154
exec 7<&"${once[0]}" 8>&"${once[1]}"
# shellcheck disable=SC2154
program=$once_PID
: >"$DIR/want"
killed=no ended=no before=0
while read -r line <&7; do
    case $line in
        kill)
            before=$(ids m2 | wc -l)
            victim=$(await_role leader) && pid=$(daemon_pid "$victim") && kill -KILL "$pid" && killed=yes
            address "$victim" >&8
            echo >&8
            ;;
        "id "*) printf '%s\n' "${line#id }" | tr ' ' '\n' >>"$DIR/want" ;;
        "not ok "*) echo "$line" && e2e_failed=1 ;;
        *) echo "$line" ;;
    esac
done
wait "$program" 2>/dev/null && ended=yes
t "the leader was killed" is "$killed" yes
# When the leader died, the last third of the requests had not been retried. Some, but not all, must have committed.
both_kinds() { echo "$before objects" && [ "$before" -gt $((2 * wanted * 2 / 3)) ] && [ "$before" -lt $((2 * wanted)) ]; }
t "some interrupted requests had committed before the retry, and some had not" both_kinds
t "all retries complete" is "$ended" yes
sort -o "$DIR/want" "$DIR/want"
t "every request returned two object ids" is "$(wc -l <"$DIR/want")" $((2 * wanted))
t "all members have the same state digest" digests_agree
each_once() {
    ids "$1" >"$DIR/have.$1"
    diff "$DIR/want" "$DIR/have.$1"
}
for m in $(members); do t "$m holds each object once and no other" each_once "$m"; done
e2e_finish
