#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests an HA group with unrecorded differences in keys, labels, approval rules, policies, roles and passwords.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 || exit
for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
cp client/ringkeep.conf client/plain.conf
plain() { "$BUILD/ringkeep" --config client/plain.conf --pin-file "$HA_PIN" "$@"; } # without the group file
p11() { RINGKEEP_CONF=$DIR/client/$1.conf PIN=$(<"$HA_PIN") foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label "$2" --login --pin env:PIN "${@:3}"; }
signs() { client sign both "$1" --in "$here/LICENSE" --out signature --pin-file "${2:-$HA_PIN}" "${@:3}"; }
differs() { refused_text 8 "$1" as_user hagroup list both --check; }
repairs() { as_user hagroup synchronize both && as_user hagroup list both --check; }
add_cu() { as_user role set "$1" cu --new-pin-file "$(pin po)" && client keyring password "$1" --role cu --pin-file "$(pin po)" --new-pin-file "$(pin co)"; }
t "enough keys are created for a checkpoint and several pages of changes" driver client/plain.conf one "$HA_PIN" fill 70
t "the HA group is created" as_user hagroup create both one two
t "only one group member gets a CU" add_cu one
t "hagroup list reports the role that only one member has" differs 'role (CU|cu) works at one@0'
t "the other group member gets a CU" add_cu two
checkpoint() { as_user --json key list two | jq -e '.rows[] | select(.label == "ringkeep/ha-behind") | .handle'; }
keeps_checkpoint() { local before; before=$(checkpoint) && "$@" && is "$(checkpoint)" "$before"; }
t "agreement is confirmed from the checkpoint, without a full listing" keeps_checkpoint repairs

t "a key is generated through the group" as_user key create both --label old
t "a named key is created before the backup" as_user key create both named --type ec:P-256
t "another named key is created before the backup" as_user key create both unmarked --type ec:P-256
t "a recovery key is created" po m1 backup key 1 ann --out shares
t "a backup is created" admin m1 backup create --out "$DIR/backup"
t "the key is destroyed" as_user key destroy both old
t "a new key is generated after the backup" as_user key create both --label new
t "the first group member's keyring is destroyed" erase_keyring one
t "the first keyring is restored from the older backup" admin m1 backup restore "$DIR/backup" --keyring one --with-destroyed --share shares/share-1.txt \
    --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
t "the restored keyring is assigned to the client" back one
t "hagroup list reports the restored keyring's missing and destroyed objects" differs 'one@0: 2 missing, 2 destroyed'
t "a CU signs with the newer key" signs new "$(pin co)" --role cu
t "a CU cannot sign with the destroyed key that the restore revived" refused_text 5 old signs old "$(pin co)" --role cu
t "synchronization repairs the restored keyring" repairs
t "the named key may be deleted" as_user key config both named --deletion allow
t "the named key is destroyed" as_user key destroy both named
for k in old named; do
    t "key $k is restored at one member" admin m1 backup restore "$DIR/backup" --keyring two --key $k --share shares/share-1.txt \
        --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)" --pin-file "$HA_PIN"
    t "synchronization spreads the restored key $k" repairs
    t "the other member signs with the restored key $k" as_user sign one $k --in "$here/LICENSE" --out signature
    t "the group signs with the restored key $k" signs $k
done
t "the other named key may be deleted" as_user key config both unmarked --deletion allow
t "one member destroys it without a tombstone" plain key destroy two unmarked
t "the other member destroys it with a tombstone" as_user key destroy one unmarked
sleep 1.1 # a tombstone's time is in seconds
t "it is restored at the member without a tombstone" admin m1 backup restore "$DIR/backup" --keyring two --key unmarked --share shares/share-1.txt \
    --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)" --pin-file "$HA_PIN"
for run in first second; do
    t "the $run synchronization keeps that key" refused_text 8 'brought back' as_user hagroup synchronize both
done
t "that key is cloned to the other member" clone two one unmarked
t "the members agree on that key" repairs
t "the group signs with that key" signs unmarked
t "a key is destroyed at one member, bypassing the group" plain key destroy one new
t "the destruction is detected from the member's change history" keeps_checkpoint differs 'two@0: 0 missing, 2 destroyed'
t "the key is undeleted there" plain key undelete one new
t "the members agree again" repairs

t "a CKA_ID is changed at the second member" p11 plain two --type privkey --label new --set-id c0ffee
t "synchronization succeeds after the CKA_ID change" repairs
t "the first member has the changed CKA_ID" refused_text 0 c0ffee as_user key list one
t "a key with a changed CKA_ID can be rotated" as_user key rotate both new
t "PKCS#11 destroys a protected version at one member" p11 ringkeep two --delete-object --type privkey --label new@2
t "synchronization keeps the other copy of a protected version" refused_text 8 'protected from deletion' as_user hagroup synchronize both
t "the destroyed version is cloned back" clone one two new
t "the members agree after the clone" repairs

t "the group creates a key that its deletion setting does not bind" as_user key create both --label single --type ec:P-256
t "it becomes a named key with one version" as_user key config both single --min-decryption 1
t "one member changes that key's settings" as_user key config one single --min-encryption 1
t "PKCS#11 destroys the only version at the other member" p11 ringkeep two --delete-object --type privkey --label single
for run in first second; do
    t "the $run synchronization keeps the last copy of a protected key" refused_text 8 'protected from deletion' as_user hagroup synchronize both
done
t "the last copy is cloned back" clone one two single
t "the members agree after the last copy is cloned" repairs

change_password() { client keyring password "$1" --pin-file "$2" --new-pin-file "$3"; }
signs_often() { for _ in {1..12}; do signs "$@" || return; done; }
t "only the second member gets a new password" change_password two "$HA_PIN" "$(pin po)"
t "twelve group logins succeed with the second member's password" signs_often new "$(pin po)"
t "hagroup list reports that the passwords differ" refused_text 8 'one@0: .*passwords differ' client hagroup list both --check --pin-file "$(pin po)"
t "the differing password has not locked the first member" as_user key list one
t "the password is changed back" change_password two "$(pin po)" "$HA_PIN"

for name in alice bob; do new_approver $name; done
t "a named key is created through the group" as_user key create both ca --type ec:P-256
t "only the second member gets an approval rule for the key" po m1 approval rule key 2 alice.pub,bob.pub two ca
t "hagroup list reports the missing approval rule" differs "one@0 lacks the approval rule 'key ca'"
t "the group signs only after an approval" approved signs ca
t "the group refuses to rotate a key that only one member guards" refused_text 1 'approval rule or a module at two@0' as_user key rotate both ca
t "the member with the approval rule becomes unavailable" away two
refuses() { ! "${@:2}" >refusal 2>&1 && cat refusal && grep -qE "$1" refusal; }
t "a guarded key does not fail over to a less guarded member" refuses 'less guarded' signs ca
t "the less guarded member serves unguarded keys" signs new
t "the member returns" back two
t "deletion of the guarded key is allowed" as_user key config both ca --deletion allow
t "one approval deletes the key" approved as_user key destroy both ca

t "a non-FIPS keyring is created" domain_keyring open
t "a FIPS keyring is created" new_keyring fips {private,secret}_cloning=1 non_fips=0
t "the FIPS keyring joins the same domain" add_domain fips "$DIR/europe"
t "a group of FIPS and non-FIPS keyrings is created" as_user hagroup create mixed open fips
t "hagroup list reports the differing policy" refused_text 8 'non_fips\) is 1 at open@0 and 0 at fips@0' as_user hagroup list mixed --check
t "a secp256k1 key is generated in the non-FIPS keyring" as_user key create open --type ec:secp256k1 --label coin
t "the non-FIPS keyring becomes unavailable" away open
t "a key is created while only the FIPS keyring is available" application_secret mixed fresh
t "the new key encrypts" seal mixed fresh sealed
t "the non-FIPS keyring returns" back open
t "synchronization reports that the non-FIPS keyring refused the key" refused_text 8 "open@0 refused 'fresh'" as_user hagroup synchronize mixed
t "the group decrypts with a key that only the FIPS keyring holds" opens mixed fresh sealed
t "the group signs with a key that only the non-FIPS keyring holds" as_user sign mixed coin --in sealed --out signature
e2e_finish
