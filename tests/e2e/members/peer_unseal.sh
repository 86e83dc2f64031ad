#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stops members completely and restarts them. While others are serving, a member unseals from a peer. A lone member
# stays sealed until the CO unseals it, and then signs but cannot write. A core does not start without its master
# tamper key, but serves when the key is stored elsewhere.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

program "$RINGKEEP_CONF"
t "an application logs in and generates a key" ready
t "the application signs" asked sign '^ok '

# -- one of three members restarts --
echo "signs 20" >&8
t "m3 is stopped" stop_member m3
gone() { ! member_pid m3 && ! pgrep -f -- "--dir $DIR/m3 "; }
t "no process of m3 is left" gone
# lost OBSERVER MEMBER...: OBSERVER's status shows each MEMBER as not alive, silent for over 2 s, and in an unknown
# state.
lost() {
    admin "$1" --json status | python3 -c '
import json, sys
rows = {r["name"]: r for r in json.load(sys.stdin)["rows"]}
for m in sys.argv[1:]:
    print(rows[m])
    silent = rows[m]["contact_ms"] == "never" or rows[m]["contact_ms"] > 2000
    if rows[m]["alive"] != "no" or rows[m]["state"] != "unknown" or not silent:
        sys.exit(1)' "${@:2}"
}
t "m1 shows that it lost m3" wait_ok 15 "m3 lost" lost m1 m3
start_member m3
t "m3 comes back authorized by itself" wait_ok 30 "m3 authorized" member_is m3 authorized
t "m3 logs that it unsealed from a peer" logs m3 'was unsealed from a peer'
t "the application kept signing while m3 restarted" next_line_matches '^ok signs .* [0-9]{2,}$'
t "digests agree" digests_agree

# -- one member starts alone --
for m in m1 m2 m3; do t "$m is stopped" stop_member "$m"; done
start_member m3
t "m3 alone comes back sealed" wait_ok 20 "m3 sealed" member_is m3 sealed
still_sealed() { sleep 6 && member_is m3 sealed; }
t "m3 stays sealed without peers" still_sealed
t "status of the sealed member suggests cluster unseal" status_has m3 "cluster unseal"
t "status says that there is no majority" status_has m3 "no majority"
not_authorized() { refused_text 7 "ringkeep cluster unseal" client key list demo --pin-file "$(pin demo)"; }
t "the CLI exits with 7 at a sealed member and suggests unseal" not_authorized
t "the application gets an error from the sealed member" asked sign '^error 19 '
wrong_co() { refused_text 4 . admin m3 cluster unseal --co-pin-file "$(pin demo)" && member_is m3 sealed; }
t "a wrong CO password leaves the member sealed" wrong_co
t "the Crypto Officer authorizes m3" admin m3 cluster unseal --co-pin-file "$(pin co)"
t "m3 is authorized" wait_ok 10 "m3 authorized" member_is m3 authorized
t "the application signs with only m3 running" asked sign '^ok '
t "the application keeps signing with only m3 running" asked "signs 5" '^ok signs .* [0-9]{2,}$'
t "key creation fails without a majority" asked create '^error (13|14) '
t "status shows that m1 and m2 do not answer" lost m3 m1 m2
t "status still reports no majority after unsealing" status_has m3 "no majority"
t "login fails without a majority and reports why" refused_text 3 'majority|answer|response|timed out|unknown' client key list demo --pin-file "$(pin demo)"
t "a lone member does not become leader" no_leader

for m in m1 m2; do start_member "$m"; done
t "the other members restart and unseal from m3" wait_ok 40 "authorized" all_authorized
t "the application can create keys again" asked create '^ok '
t "digests agree again" digests_agree

# -- the master tamper key -------------------------------------------------------------
mtk_text="is stored beside that state"
t "status warns of an MTK beside the state" status_has m2 "$mtk_text"
t "m2 is stopped" stop_member m2
mv "$DIR/m2/core/mtk" "$DIR/mtk.aside"
start_member m2
t "a core without its MTK stays down" logs m2 'not restarted.* keeper 78' run
t "the key manager logs that the MTK is missing" logs m2 'master tamper key is missing' keeper
t "status says that the core does not answer" wait_ok 15 "status" status_has m2 "core does not answer"
no_new_key() { [ ! -e "$DIR/m2/core/mtk" ]; }
t "a missing MTK is not replaced with a new one" no_new_key
t "the other members keep serving" asked create '^ok '
t "m2 is stopped" stop_member m2
mv "$DIR/mtk.aside" "$DIR/m2/core/mtk"
start_member m2
t "with its MTK put back m2 is authorized" wait_ok 30 "m2 authorized" member_is m2 authorized

t "m2 is stopped" stop_member m2
mkdir "$DIR/stick" && chmod 711 "$DIR/stick" && mv "$DIR/m2/core/mtk" "$DIR/stick/mtk"
start_member m2 --mtk "$DIR/stick/mtk"
t "with its MTK on another path m2 is authorized" wait_ok 30 "m2 authorized" member_is m2 authorized
elsewhere() { [ "$(member_field m2 mtk)" = elsewhere ] && status_lacks m2 "$mtk_text"; }
t "status no longer warns about the MTK's location" elsewhere
own_no_key() { [ ! -e "$DIR/m2/core/mtk" ]; }
t "no new MTK was created beside the state" own_no_key
t "the application still signs at the end" asked "signs 3" '^ok signs .* [0-9]{2,}$'
exec 8>&-
t "digests agree at the end" digests_agree
e2e_finish
