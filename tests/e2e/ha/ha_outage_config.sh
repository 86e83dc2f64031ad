#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `key config` through an HA group while a keyring is away, and what tells that the group needs a synchronization.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha_outage.sh
. "$here/tests/lib/ha_outage.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
group_up
for k in leaked issuing; do t "the group has the key $k" as_user key create both $k --type ec:P-256; done
t "it has an ordinary key" as_user key create both --label root
t "it has a key with three versions" three_versions both orders
t "it has a key that can be trimmed" eval 'three_versions both old && as_user key config both old --min-decryption 2 --min-encryption 2'
t "a change that reaches every keyring says nothing of them" prints_no missing_keyrings as_user --json key config both orders --deletion allow
worker app "$DIR/client/ringkeep.conf" both
t "an application makes a key" ask app make mac
t "it uses that key" says app True signs mac

t "west is away" away west
t "a change of state names west" misses west leaked --state disabled
t "a change of signature records names west" misses west issuing --record-signatures on
t "a protection names west" misses west root --deletion protect
t "a change of settings names west" misses west orders --min-decryption 2 --deletion deny
in_json() { as_user --json key config both mac --state disabled >shown; is "$? $(jq -c '[.state, .missing_keyrings]' shown)" '8 ["disabled",["west@0"]]'; }
t "JSON names west" in_json
t "key show names west" refused_text 0 'west@0 is unavailable, and the key may have another state' as_user key show both leaked
t "key show names west in JSON" shows both leaked .missing_keyrings '["west@0"]'
t "client doctor names west" refused_text 0 'west@0 is unavailable and behind' as_user client doctor both
t "the C API succeeds, and names it" refused_text 0 '^refused, missed west$' driver client/ringkeep.conf both "$(pin demo)" missed issuing
t "a trim is still refused" refused_text 3 'needs every member.*west@0' as_user key trim both old 2
t "the first settings of an ordinary key are refused" refused_text 3 'needs every member.*west@0' as_user key config both root --rotate-every 30d
t "a rotation period alone is refused" refused_text 3 'needs every member.*west@0' as_user key config both orders --rotate-every 30d
t "east has no rotation period" shows east orders .rotate_period_s 0
t "a rotation period does not hold up a change of state" misses west leaked --state disabled --rotate-every 30d
t "east has the settings" refused_text 1 'too old' opens both orders orders.1
t "the application cannot use its disabled key" says app False signs mac
knows_of_west() { [[ $(ask app find mac && echo "$answer") == True ]] && ((${EPOCHREALTIME/./} > due_us)); }
due_us=$((${EPOCHREALTIME/./} + 2500000)) # its health check is due every two seconds
t "it goes on working past a health check" wait_ok 20 "the health check" knows_of_west
t "it goes on working after that" says app True find mac

t "only west is reachable" only west
echo "signs mac" >>"$DIR/app.in" # this waits for east
t "settings of the same key change there too" misses east orders --min-encryption 3
t "east returns" back east
refuses_stale_copy() { read -r -t 60 answer <"$DIR/app.out" && is "$answer" False; }
t "the application has not failed over to the stale copy" refuses_stale_copy
t "hagroup list asks for a synchronization" refused_text 0 'both needs a synchronization, which only the KRCO' as_user hagroup list both
t "hagroup list asks for it in JSON" is "$(as_user --json hagroup list both | jq -c .needs_synchronization)" '["both"]'
t "client doctor asks for a synchronization" refused_text 0 'west@0 is behind, so the group needs' as_user client doctor both
t "client doctor refuses a keyring" refused_text 5 "no HA group 'east'" as_user client doctor east
t "without a password, it warns of manual recovery" refused_text 0 'recovery is manual' client client doctor
t "the recovery becomes automatic" as_user hagroup recover both relogin
t "the KRCO's client needs no timer" prints_no timer client client doctor
sed '/^\[client\]/a role = cu' client/ringkeep.conf >client/app.conf && cp client/ringkeep.conf.ha client/app.conf.ha
as_app() { "$BUILD/ringkeep" --config client/app.conf "$@"; }
t "client doctor tells the CU's client to use a timer" refused_text 0 'logs in as the CU, which cannot synchronize' as_app client doctor
t "hagroup list tells the CU's client to use a timer" refused_text 0 'logs in as the CU, so it never synchronizes both' as_app hagroup list

timer_command() {
    local command
    cp "$(pin demo)" client/krco.pin &&
        read -ra command < <(sed -n "s|^ExecStart=/usr/bin/|$BUILD/|p" "$here/examples/ringkeep-sync.service" |
            sed "s|/etc/ringkeep-sync/ringkeep.conf|client/app.conf|; s|/etc/ringkeep-sync/|client/|; s/web-ha/both/") && "${command[@]}"
}
t "the example's timer synchronizes, and tells of the two changes" refused_text 0 "'orders' was configured apart" timer_command
t "the keyrings agree" as_user hagroup list both --check
t "client doctor finds no keyring behind" prints_no behind as_user client doctor both
t "west refuses the disabled key" disabled signs_in west leaked
t "it records signatures" shows west issuing .record_signatures true
t "it protects the key" shows west root .protected true
for k in east west; do
    t "$k has both changes of the settings" shows $k orders '[.min_decryption_version, .min_encryption_version, .deletion_allowed]' '[2,3,false]'
done

t "west is away again" away west
t "a setting is loosened" misses west orders --min-decryption 1
t "west returns" back west
t "the group is synchronized" synchronizes
t "the newer setting has reached west" opens west orders orders.1
e2e_finish
