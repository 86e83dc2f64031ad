#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No older blob, archive, clone or HA group member undoes the revocation of a destroyed KMIP key. The cluster has no
# recovery key, and thus no tombstones.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
cd "$DIR" || exit 1
MEMBERS=1 t "a cluster is up" up
t "a gateway is up" both_up gateway $((BASE + 1797))
for k in one two three; do t "keyring $k joins a domain" domain_keyring $k; done
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((BASE + 1799)) "$@"; }
kmip_in() {
    sed -i "s/^keyring *=.*/keyring = $1/" gateway/gateway.conf && gateway_stop gateway && gateway_start gateway && kmip "${@:2}"
}
records() { objects_of "$1" | grep -c ringkeep/kmip; }
states=(stolen:COMPROMISED retired:DEACTIVATED edited:ACTIVE {stolen,retired,edited}:locate)
destroy_all() {
    kmip stolen:destroy && as_user key destroy one retired && as_user key destroy one edited && kmip {stolen,retired,edited}:ABSENT
}
from_blob() { as_user key insert one old.blob; }
from_archive() { as_user partition archive restore one old.archive; }
from_clone() { clone two one --all-objects; }

t "a key is destroyed in a keyring without copies" kmip alone:create,compromise,destroy
t "it leaves no record" is "$(records demo)" 0
t "keys are created" kmip_in one {stolen,retired,edited}:create
t "they are extracted" as_user key extract one --all-objects --out old.blob
t "they are archived" as_user partition archive backup one old.archive
t "a restore counts the objects that exist" refused_text 0 'restored 9 objects: 0 added, 9 already present' from_archive
for k in two three; do t "they are cloned to keyring $k" clone one $k --all-objects; done
t "two of them are revoked" kmip stolen:compromise retired:retire edited:edit
for way in blob archive clone; do
    t "the keys are destroyed before the $way returns" destroy_all
    t "only the revoked states await the $way" is "$(records one)" 2
    t "the $way's keys return with a note" refused_text 0 'revoked before its destruction, and is Compromised' from_$way
    t "the $way undoes no revocation" kmip "${states[@]}"
done
t "the keys are destroyed again" destroy_all
t "the keyring is cloned to a standby that has them" clone one three --all-objects
t "the standby's copies are revoked" kmip_in three "${states[@]}"
t "the keyring joins a group with an older clone" as_user hagroup create both two one
for k in one two both; do t "the keys are revoked in $k" kmip_in $k "${states[@]}"; done

t "one member revokes a key" kmip_in one edited:compromise
t "the other destroys its active copy" as_user key destroy two edited
t "the group is synchronized" as_user hagroup synchronize both
t "the group's keyrings agree" as_user hagroup list both --check
t "the key is gone" kmip edited:ABSENT
for k in one two; do
    t "the archive is restored into member $k" as_user partition archive restore $k old.archive
    t "the key is compromised in member $k" kmip_in $k edited:COMPROMISED
done

masks() { new_keyring masks secret_masking=1 && kmip_in masks k:create && as_user key extract masks k --out k.blob; }
t "a keyring that cannot clone extracts a key" masks
t "that key is revoked and destroyed" kmip k:compromise,destroy
t "its blob is inserted" as_user key insert masks k.blob
t "it is compromised" kmip k:COMPROMISED
paused() { new_keyring paused && add_domain paused "$DIR/europe" && kmip_in paused k:create,retire,destroy; }
t "a keyring of the domain destroys a key while cloning is off" paused
t "its state stays" is "$(records paused)" 1
t "the state is destroyed by its id" as_user key destroy paused "$(objects_of paused | grep -oE '[0-9a-f]{32}' | head -1)"
t "that frees its space" is "$(records paused)" 0
e2e_finish
