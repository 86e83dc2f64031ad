#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An HA group whose members differ without a marker: in keys, labels, rules, policies, roles and passwords.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
add_cu() { as_user role set "$1" cu --new-pin-file "$(pin po)" && client keyring passwd "$1" --role cu --pin-file "$(pin po)" --new-pin-file "$(pin co)"; }
t "enough keys for a checkpoint, and for a clone that exceeds a page of changes" driver client/plain.conf one "$HA_PIN" fill 70
t "a group" as_user hagroup create both one two
t "one member has a CU" add_cu one
t "the role is named" differs 'role (CU|cu) works at one@0'
t "the other gets one" add_cu two
checkpoint() { as_user --json key list two | jq -e '.rows[] | select(.label == "ringkeep/ha-behind") | .handle'; }
keeps_checkpoint() { local before; before=$(checkpoint) && "$@" && is "$(checkpoint)" "$before"; }
t "agreement is found without the listing that would renew the checkpoint" keeps_checkpoint repairs

t "a key" as_user key generate both --label old
t "a recovery key" po m1 backup key 1 ann --out shares
t "a backup" admin m1 backup create --out "$DIR/backup"
t "the key is destroyed" as_user key destroy both old
t "another is created" as_user key generate both --label new
t "the first member is deleted" admin m1 keyring delete one destroy --co-pin-file "$(pin co)"
t "and restored" admin m1 backup restore "$DIR/backup" --keyring one --with-destroyed --share shares/share-1.txt \
    --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
t "and assigned" back one
t "it is behind" differs 'one@0: 2 missing, 2 destroyed'
t "a CU signs with the newer key" signs new "$(pin co)" --role cu
t "but not with the destroyed one" refused_text 5 old signs old "$(pin co)" --role cu
t "the group is repaired" repairs
t "a member loses a key" plain key destroy one new
t "that is found from its history" keeps_checkpoint differs 'one@0: 2 missing'
t "and repaired" repairs

t "an id changes at the second member" p11 plain two --type privkey --label new --set-id c0ffee
t "synchronization" repairs
t "carries it to the first" refused_text 0 c0ffee as_user key list one
t "that key can still be rotated" as_user key rotate both new
t "PKCS#11 destroys a protected version at one member" p11 ringkeep two --delete-object --type privkey --label new@2
t "synchronization keeps the other copy" refused_text 8 'protected from deletion' as_user hagroup synchronize both
t "which is cloned back" clone one two new
t "so the members agree" repairs

change_password() { client keyring passwd "$1" --pin-file "$2" --new-pin-file "$3"; }
signs_often() { for _ in {1..12}; do signs "$@" || return; done; }
t "only the second member gets a new password" change_password two "$HA_PIN" "$(pin po)"
t "it logs in, more often than the first allows failures" signs_often new "$(pin po)"
t "the difference is named" refused_text 8 'one@0: .*passwords differ' client hagroup list both --check --pin-file "$(pin po)"
t "the first member is not locked" as_user key list one
t "the password is changed back" change_password two "$(pin po)" "$HA_PIN"

for name in alice bob; do new_approver $name; done
t "a named key" as_user key create both ca --type ec:P-256
t "only the second member guards it" po m1 approval rule key 2 alice.pub,bob.pub two ca
t "the rule is named" differs "one@0 lacks the approval rule 'key ca'"
t "the group signs only after an approval" approved signs ca
t "and does not rotate the key" refused_text 1 'approval rule or a module at two@0' as_user key rotate both ca
t "the strict member is unavailable" away two
refuses() { ! "${@:2}" >refusal 2>&1 && cat refusal && grep -qE "$1" refusal; }
t "the other does not take its part" refuses 'less guarded' signs ca
t "but serves other keys" signs new
t "the member returns" back two
t "deletion is allowed" as_user key config both ca --deletion allow
t "one approval deletes the key" approved as_user key destroy both ca

t "a keyring" domain_keyring open
t "a FIPS keyring" new_keyring fips {private,secret}_cloning=1 non_fips=0
t "in the same domain" add_domain fips "$DIR/europe"
t "their group" as_user hagroup create mixed open fips
t "the policy is named" refused_text 8 'non_fips\) is 1 at open@0 and 0 at fips@0' as_user hagroup list mixed --check
t "a key that only the first can hold" as_user key generate open --type ec:secp256k1 --label coin
t "the first is unavailable" away open
t "a key is created meanwhile" as_user key generate mixed --type aes:256 --label fresh
t "and used" seal mixed fresh sealed
t "the first returns" back open
t "and cannot take it" refused_text 8 "open@0 refused 'fresh'" as_user hagroup synchronize mixed
t "the group still decrypts" opens mixed fresh sealed
t "and signs with the other key" as_user sign mixed coin --in sealed --out signature
e2e_finish
