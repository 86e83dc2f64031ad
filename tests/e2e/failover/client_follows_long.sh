#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A running application and an offline client go through a restore, replaced members, CA rotations and recoveries.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
# shellcheck source=tests/lib/running.sh
. "$here/tests/lib/running.sh"
erase() { stop_member "$1" && rm -rf "$1"/{store,raft,core,tls,audit,backup,ctl,run.pid} secrets/cores; }
start_empty() { start_member "$1" 7>&- && wait_ok 20 "the admin socket" admin "$1" status; }
# Joins a member, then waits for the periodic round in which the members sign the new membership list.
add() { start_empty "$1" && join_member "$1" "$2" && nap 2; }
delete() { retry_ok 30 "the deletion" admin "$2" member delete "$1" "${po[@]}"; }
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
        retry_ok 30 "the CO's login" admin m1 cluster unseal "${co[@]}"
}
resumes() { local start=$SECONDS; app sign 0x101 && app login && app sign && [ $((SECONDS - start)) -le 10 ]; }
write_some() { for n in $(seq 20); do make_key "lost$n" || return 1; done; }
trusts() { as "$1" client trust "$(ca_field "$2")"; }

t "a cluster of three is up" up
t "a key is generated" new_key
t "a client is registered and left offline" register offline
app_start client
t "a recovery key is created without either client logging in" admin m1 backup key 1 alice --out shares "${po[@]}"
nap 2
t "a backup is taken" admin m1 backup create --out backup
t "twenty keys are created after the backup" write_some
t "the application signs at a state newer than the backup" app sign
t "the cluster is restored" restore
t "the application logs in again after the restore" resumes

for m in m2 m3; do t "$m joins" add $m m1; done
t "m1 is replaced" replace m1 m2
t "m2 is replaced" replace m2 m3
t "a CA rotation starts" rotate start
t "the members renew their certificates" members_renew m1 m2 m3
t "the application keeps signing during the CA rotation" app_signs 70
t "the offline client catches up with the CA rotation" repeat_until 15 "its report" 'omits offline' as offline slots
t "the CA rotation waits for no client" ca_reaches clients_waiting 0
t "the CA rotation ends" rotate end --force --confirm "$(cluster_label)"
nap 2
for c in client offline; do t "$c accepts the new login key" signs $c; done
t "the application keeps its login across the CA rotation" app sign

t "a second CA rotation starts" rotate start
t "the offline client follows the second CA rotation" repeat_until 15 "its report" 'omits offline' as offline slots
t "the cluster is recovered from m1 alone" recover
t "the application logs in again after the recovery" resumes
t "client trust is refused until the lost members are deleted" refused_text 4 'start or delete the members' trusts client trust_fingerprint
for m in m2 m3; do t "$m is deleted" delete $m m1; done
for c in client offline; do t "$c signs after the recovery" signs $c; done
t "both clients stay pending, since one survivor cannot vouch for a login key" ca_reaches clients_waiting 2
t "a CA rotation cannot end while clients are pending" refused_text 1 'clients without' rotate end
t "client renew reports too few known members" refused_text 4 'too few known members' as offline client renew
t "client trust with the CA fingerprint cannot vouch for members" refused_text 4 'too few known members' trusts offline ca_fingerprint
t "client trust with the trust fingerprint succeeds" trusts offline trust_fingerprint
t "the repaired client is no longer pending" ca_reaches clients_waiting 1
old=$(ca_field trust_fingerprint)
t "the CA rotation is ended with --force" rotate end --force --confirm "$(cluster_label)"
t "m1 is recovered again" recover
t "the repaired client signs" signs offline
t "the unrepaired client is told to run client trust" refused_text 4 'client trust' signs client
t "an outdated trust fingerprint is refused" refused_text 1 'nothing was changed' as client client trust "$old"
t "the current trust fingerprint repairs the client" trusts client trust_fingerprint
t "the running application resumes once its client is repaired" resumes
e2e_finish
