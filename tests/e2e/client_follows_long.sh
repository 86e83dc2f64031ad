#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A running application and an offline client go through a restore, replaced members, CA rotations and recoveries.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=deploy/steps.sh
. "$here/deploy/steps.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
# shellcheck source=tests/lib/running.sh
. "$here/tests/lib/running.sh"
erase() { stop_member "$1" && rm -rf "$1"/{store,raft,core,tls,audit,backup,ctl,run.pid} secrets/cores; }
start_empty() { start_member "$1" 7>&- && wait_ok 20 "the admin socket" admin "$1" status; }
# The members sign a new list in their next periodic round.
add() { start_empty "$1" && join_member "$1" "$2" && nap 2; }
delete() { wait_ok 30 "the deletion" admin "$2" member delete "$1" "${po[@]}"; }
replace() { wait_ok 30 "three voters" voters "$2" 3 && erase "$1" && delete "$1" "$2" && add "$1" "$2"; }
restore() {
    erase m1 && erase m2 && erase m3 && start_empty m1 && init_core m1 &&
        admin m1 backup restore backup --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "${co[@]}" &&
        wait_ok 20 m1 member_is m1 authorized
}
recover() {
    local code
    stop_member m1 && erase m2 && erase m3 || return 1
    code=$("$BUILD/ringkeep" cluster recover m1/ringkeepd.conf 2>&1 | grep -oE '\b[0-9a-f]{16}$' | tail -n 1)
    "$BUILD/ringkeep" cluster recover m1/ringkeepd.conf "$code" && start_member m1 7>&- &&
        wait_ok 30 "the CO's login" admin m1 cluster authorize "${co[@]}"
}
resumes() { local start=$SECONDS; app sign 0x101 && app login && app sign && [ $((SECONDS - start)) -le 10 ]; }
write_some() { for n in $(seq 20); do make_key "lost$n" || return 1; done; }
reports() { as "$1" slots && omits "$2"; }
trusts() { as "$1" client trust "$(ca_field "$2")"; }

t "a cluster of three is up" up
t "with a key" new_key
t "and a client that stays offline" register offline
app_start client
t "neither knows the recovery key" admin m1 backup key 1 alice --out shares "${po[@]}"
nap 2
t "a backup is taken" admin m1 backup create --out backup
t "the log grows" write_some
t "the application sees that" app sign
t "the cluster is restored" restore
t "the application logs in again" resumes

for m in m2 m3; do t "$m joins" add $m m1; done
t "m1 is replaced" replace m1 m2
t "m2 is replaced" replace m2 m3
t "a rotation starts" rotate start
t "the members follow" members_renew m1 m2 m3
t "the application too" app_signs 70
t "the offline client can follow" wait_ok 15 "its report" reports offline offline
t "no client waits" ca_reaches clients_waiting 0
t "the rotation ends" rotate end --force
nap 2
for c in client offline; do t "$c accepts the new login key" signs $c; done
t "the application keeps its login" app sign

t "another rotation starts" rotate start
t "which a client completes" wait_ok 15 "its report" reports offline offline
t "m1 is recovered" recover
t "the application logs in again" resumes
t "the lost members must be deleted first" refused_text 4 'start or delete the members' trusts client trust_fingerprint
for m in m2 m3; do t "$m is deleted" delete $m m1; done
for c in client offline; do t "$c still signs" signs $c; done
t "but one survivor cannot vouch for a login key, so both wait" ca_reaches clients_waiting 2
t "the end waits for them" refused_text 1 'clients without' rotate end
t "a renewal says why" refused_text 4 'too few known members' as offline client renew
t "the CA's fingerprint vouches for no member" refused_text 4 'too few known members' trusts offline ca_fingerprint
t "the trust fingerprint does" trusts offline trust_fingerprint
t "that client no longer waits" ca_reaches clients_waiting 1
old=$(ca_field trust_fingerprint)
t "the end is forced" rotate end --force
t "m1 is recovered again" recover
t "the repaired client signs" signs offline
t "the other is told the remedy" refused_text 4 'client trust' signs client
t "an outdated fingerprint is refused" refused_text 1 'nothing was changed' as client client trust "$old"
t "the current one repairs it" trusts client trust_fingerprint
t "and its running application" resumes
e2e_finish
