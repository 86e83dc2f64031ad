#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member misses an SMK rollover, a password change and the replacement of all its peers. Every member's status
# reports what it lacks, and the advice works.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail
reports() { wait_ok 20 "the problem" refused_text 8 "$2" admin "$1" status --check; }
healthy() { wait_ok 30 "health at $1" admin "$1" status --check; }
recover() { "$BUILD/ringkeep" cluster recover "$DIR/$1/ringkeepd.conf" "${@:2}"; }
signs_at_m3() { "$BUILD/ringkeep" --config "$(at m3)" sign demo "$1" --in "$0" --out "$DIR/signature" "${krco[@]}"; }
replace() { # replace MEMBER PEER: a new core with a new identity takes its name
    admin "$2" member remove "$1" "${po[@]}" && stop_member "$1" && rm -rf "${DIR:?}/$1"/{store,raft} && start_member "$1" &&
        becomes "$1" initialised && as_so "$1" hsm zeroize zeroize && join_member "$1" "$2" && wait_ok 30 "the voters" voters "$2" 3
}
t "three members are up" up
t "the new cluster is healthy" healthy m1
clients_at m3
t "m3 is tampered with" machine m3 tamper signal door
t "m1's status reports m3's tamper response" wait_ok 20 "the report" refused_text 0 'tamper response keeps it out' admin m1 --json status
t "status does not advise unsealing a tampered member" status_lacks m1 'unseal m3'
t "the SMK is rolled over without m3" roll --without m3
t "a key is created under the new SMK" make_key later
cp -p "$(pin co)" "$(pin previous)" && echo a-new-co-password >"$(pin co)"
t "the CO password changes" admin m1 co password --co-pin-file "$(pin previous)" --new-pin-file "$(pin co)"
t "m1 is replaced" replace m1 m2
t "m2 is replaced" replace m2 m1
t "the digests agree" digests_agree

for m in m1 m2 m3; do t "$m stops" stop_member "$m"; done
t "cluster recover warns that m3 lacks the current SMK" refused_text 0 'WARNING: .* lacks the SMK' recover m3
t "cluster recover gives no warning for the up-to-date m1" prints_no WARNING recover m1
start_member m3
t "m3 is still tamper-locked after a restart" shows m3 locked
t "m3's tamper event is cleared" as_so m3 tamper clear
t "given the new CO password, m3 asks for the previous one" refused_text 4 'had another password.*give the previous' unseal m3
t "the previous CO password unseals m3" admin m3 cluster unseal --co-pin-file "$(pin previous)"
t "a member with an outdated SMK does not count as serving" reports m3 '0 of 3 members serve'
t "without a majority, status advises recovery" status_has m3 'cluster recover'
t "without a majority, status does not advise deleting members" status_lacks m3 'member delete'
t "a CO login at m3 reports the missing SMK" refused_text 1 'is unsealed but lacks the current SMK' unseal m3
start_member m1
t "m1 reports that m3 lacks the current SMK" reports m1 'm3 serves no clients: its core does not use the current SMK'
t "m1 is unsealed" unseal m1
start_member m2
for m in m1 m2 m3; do t "$m reports a healthy cluster once m3 fetches the SMK from a new peer" healthy "$m"; done
t "m3 signs with the key created under the new SMK" signs_at_m3 later

for m in m1 m2 m3; do t "$m stops again" stop_member "$m"; done
t "cluster recover no longer warns about m3" prints_no WARNING recover m3
t "the cluster is recovered from m3" recover m3 "$(recover m3 | sed -n 's/.*confirmation code //p')"
start_member m3
t "the recovered m3 starts sealed" becomes m3 sealed
t "the current CO password unseals the recovered m3" unseal m3
for m in m1 m2; do t "$m is deleted at the first attempt" admin m3 member delete "$m" "${po[@]}"; done
t "the recovered cluster is healthy" healthy m3
t "the key signs after the recovery" signs_at_m3 later
e2e_finish
