#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills each member's daemon in turn with SIGKILL during key creation. Every acknowledged key must be on all three
# members, and their digests must agree. After a full restart, the cluster stays sealed until the CO unseals it with
# one command.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

maker_begin
killed=0
for m in m1 m2 m3; do
    maker_more 40
    pid=$(daemon_pid "$m") && kill -KILL "$pid" && killed=$((killed + 1))
    ( wait_for 20 "$m back" member_is "$m" authorized )
done
maker_end
three_kills() { [ "$killed" -eq 3 ]; }
t "three daemons were killed" three_kills
t "no key creation fails while daemons are killed" maker_succeeded
t "more than a hundred keys were acknowledged" maker_has 101
t "digests agree after the kills" digests_agree
all_there() { # every acknowledged id is in the member's own store, once
    local missing
    admin "$1" --json objects demo | python3 -c 'import json,sys; [print(r["id"]) for r in json.load(sys.stdin)["rows"]]' | sort >"$DIR/have"
    grep '^acked' "$DIR/made" | cut -d' ' -f2 | sort >"$DIR/want"
    [ -z "$(uniq -d "$DIR/have")" ] || { echo "twice:"; uniq -d "$DIR/have"; return 1; }
    missing=$(comm -13 "$DIR/have" "$DIR/want")
    [ -z "$missing" ] || { echo "missing on $1:"; printf '%s\n' "$missing" | head; return 1; }
}
for m in m1 m2 m3; do t "every acknowledged key is on $m" all_there "$m"; done

# Restart all members with the password files moved away, to show that no daemon or core reads them.
mv "$DIR/secrets" "$DIR/away"
mkdir "$DIR/secrets" && cp "$DIR/away/cores" "$DIR/secrets/cores"
for m in m1 m2 m3; do stop_member "$m"; done
for m in m1 m2 m3; do start_member "$m"; done
sealed_all() { member_is m1 sealed && member_is m2 sealed && member_is m3 sealed; }
t "all three members restart sealed" wait_ok 30 "sealed" sealed_all
fails_not_authorized() {
    local out
    out=$(client key list demo --pin-file "$DIR/away/demo.pin" 2>&1)
    [ $? -eq 7 ] && echo "$out" | grep -qE "ringkeep cluster unseal"
}
t "a key operation on a sealed cluster fails as not authorized" fails_not_authorized
still() { sleep 5; sealed_all; }
t "the members stay sealed without the CO" still
t "the CO authorizes one member" admin m2 cluster unseal --co-pin-file "$DIR/away/co.pin"
t "the other members unseal from the authorized one" wait_ok 30 "authorized" all_authorized
t "the client lists keys after the cluster is unsealed" client key list demo --pin-file "$DIR/away/demo.pin"
rm -rf "$DIR/secrets" && mv "$DIR/away" "$DIR/secrets"
e2e_finish
