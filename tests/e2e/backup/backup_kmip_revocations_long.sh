#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No restore into the same cluster undoes a KMIP revocation, or revokes a key that was never revoked.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
cd "$DIR" || exit 1
t "a cluster with a recovery key is up" backups_up
t "a gateway is up" both_up gateway $((BASE + 1797))
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((BASE + 1799)) "$@"; }
kmip_in() { sed -i "s/^keyring *=.*/keyring = $1/" gateway/gateway.conf && restart_gateway && kmip "${@:2}"; }
states=({stolen,worse,kept}:COMPROMISED retired:DEACTIVATED edited:ACTIVE {stolen,worse,kept,retired,edited}:locate)

t "keys are created" kmip {stolen,retired,edited,kept}:create worse:create,retire
t "a backup is taken" backup first
t "keys are revoked and destroyed" kmip {stolen,worse}:compromise,destroy retired:retire,destroy kept:compromise edited:edit
t "a key that was only edited is destroyed" key destroy edited --confirm edited
t "the destroyed keys leave no records" is "$(objects_of demo | grep -c ringkeep/kmip)" 2
t "a copy of the keyring reports the revocations" refused_text 0 'stay so: 4' restore first --label copy --with-destroyed
t "the copy gets a client" admin m1 keyring assign copy demo-client --po-pin-file "$(pin po)"
t "the copy has the later states" kmip_in copy "${states[@]}"
t "one key's restore reports its state" refused_text 0 'demo: 3; .*is Compromised' restore first --key stolen
t "the others are restored" refused_text 0 'demo: 9;.*is Deactivated' restore first --with-destroyed
t "the keys have the later states" kmip_in demo "${states[@]}"
t "a repeated restore changes nothing" refused_text 0 'demo: 0$' restore first --with-destroyed
t "a second backup is taken" backup second

t "the keyring is destroyed" destroy_keyring
t "its restore leaves out the revoked keys" refused_text 1 'revoked KMIP objects were not restored[^;]*: 4' restore first --with-destroyed
t "only the key that was never revoked is back" kmip_in demo {stolen,worse,kept,retired}:ABSENT edited:ACTIVE
t "the command is repeated" restore first --with-destroyed
t "the revoked keys are back as revoked" kmip_in demo "${states[@]}"
t "the keyring is destroyed again" destroy_keyring
t "a backup that has the revocations is restored" restore second
t "it needs no second step" kmip_in demo "${states[@]}"

reuse_name() { kmip db:create && key rotate db && backup named && kmip db:compromise && delete_key db && key create db; }
conflict_is_compromised() {
    local id
    id=$(restore named --key db 2>&1 | tee /dev/stderr | grep -oP 'KMIP object \K\w+(?= was revoked)') &&
        sed -i -E "s/\w+/$id/" db.kmip && kmip_in demo db:COMPROMISED
}
t "a named key is compromised and deleted, and its name reused" reuse_name
t "its conflict copy is compromised" conflict_is_compromised

for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
standby() { kmip_in one {a,b,c,d}:create && clone one two --all-objects && backup standby; }
t "a standby is backed up" standby
t "keys are revoked in the primary" kmip {a,b}:compromise
t "the standby gets the revocations by cloning" clone one two --all-objects
t "the command line destroys one there" as_user key destroy two a
t "KMIP destroys the other" kmip_in two b:destroy
KEYRING=two t "they are restored" restore standby --with-destroyed
t "a revocation that arrived by cloning stays" kmip {a,b}:COMPROMISED c:ACTIVE
t "the keyrings form a group" as_user hagroup create both one two
t "a key is revoked and destroyed through the group" kmip_in both c:compromise,destroy
assignment() { admin m1 keyring "$1" two demo-client --po-pin-file "$(pin po)"; }
t "one keyring becomes unavailable" assignment unassign
t "another key is revoked and destroyed meanwhile" kmip_in both d:compromise,destroy
t "the gateway stops" gateway_stop gateway
t "the keyring returns" assignment assign
t "the group is synchronized" as_user hagroup synchronize both
t "the group's keyrings agree" as_user hagroup list both --check
for k in one two; do
    KEYRING=$k t "the keys are restored in keyring $k" refused_text 0 'is Compromised' restore standby --key c --key d
    t "they are compromised in keyring $k" kmip_in $k {c,d}:COMPROMISED
done

for k in lost spare; do t "keyring $k joins the domain" domain_keyring $k; done
old_copies() {
    kmip_in lost {w,x,y}:create && as_user key extract lost --all-objects --out lost.blob && backup before-loss && kmip z:create &&
        as_user key extract lost z --out z.blob && as_user partition archive backup lost lost.archive && clone lost spare --all-objects
}
from_blob() { as_user key insert lost lost.blob && as_user key insert lost z.blob; }
from_archive() { as_user partition archive restore lost lost.archive; }
from_clone() { clone spare lost w && clone spare lost --all-objects; }
t "keys are copied, one of them newer than the backup" old_copies
t "three of them are revoked" kmip w:compromise,destroy x:retire z:compromise
for way in blob archive clone; do
    KEYRING=lost t "the keyring is destroyed before the $way returns" destroy_keyring
    KEYRING=lost t "its restore leaves the revoked keys to the $way" refused_text 1 'revoked KMIP objects' restore before-loss
    t "the $way reports the revocation" refused_text 0 'is Compromised' from_$way
    t "the $way undoes no revocation" kmip_in lost {w,z}:COMPROMISED x:DEACTIVATED y:ACTIVE {w,x,y,z}:locate
done
e2e_finish
