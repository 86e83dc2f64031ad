#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Destructions by clients that know nothing of an HA group: a gateway's, and those that meet a protection, a conflict, a
# restore, the automatic repair or a keyring without a grace period.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/ha_unaware.sh
. "$here/tests/lib/ha_unaware.sh"
group_up
pairs() { local k; for k; do as_user key create both --type ec:P-256 --label "$k" || return; done; }
no_grace() { as_user policy set --keyring "$1" --policy key_grace_days=0; }
t "west has no grace period" no_grace west
synchronizes() { as_user hagroup synchronize both && prints_no 'objects of|behind' as_user hagroup list both; } # the policies differ

# -- a gateway on one keyring --
port=$((BASE + 1797))
on_west() {
    cp client/{ringkeep,plain}.conf && gateway_configure gateway "$port" &&
        sed -i 's/^keyring = demo/keyring = west/; s/ringkeep\.conf/plain.conf/' gateway/gateway.conf && grep plain.conf gateway/gateway.conf &&
        both_up gateway "$port"
}
t "a gateway without the group file serves west" on_west
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((port + 2)) "$@"; }
transit() { curl -sS --noproxy '*' -m 60 --fail-with-body --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" "${@:2}" "https://127.0.0.1:$port/v1/transit/keys/$1"; }
for k in deleted trimmed; do t "the group has three versions of $k" three_versions both $k; done
t "KMIP creates keys" kmip fresh:generate retired:create
t "east gets them" eval 'synchronizes && labels_in east | grep -x fresh'
t "transit deletes a key" eval "transit deleted/config -d '{\"deletion_allowed\": true}' && transit deleted -X DELETE"
t "transit trims another" eval "transit trimmed/config -d '{\"min_decryption_version\": 3, \"min_encryption_version\": 3}' &&
    transit trimmed/trim -d '{\"min_available_version\": 3}'"
t "KMIP destroys its keys" kmip fresh:destroy retired:retire,destroy
t "the group synchronizes" synchronizes
t "none of these has returned" nowhere '^(deleted.*|trimmed|trimmed@[12].*|fresh|retired)$'
t "KMIP finds neither key" kmip fresh:ABSENT retired:ABSENT
t "no name is left" nowhere kmip-name
t "KMIP uses a name again" kmip fresh:generate
t "the old destruction spares the new key" eval 'synchronizes && kmip fresh:locate && labels_in east | grep -x fresh'
t "the group undeletes a key that only east has kept" as_user key undelete both deleted
t "it is back everywhere" eval 'synchronizes && opens_everywhere deleted deleted.{1,3}'

# -- single versions --
t "the group has a key that may be deleted" eval 'three_versions both parts && as_user key config both parts --deletion allow'
t "PKCS#11 destroys one version" plain_p11_destroy west secrkey parts@2
t "that version goes everywhere" eval 'synchronizes && nowhere ^parts@2$'
t "the others stay" opens_everywhere parts parts.{1,3}
for k in east west; do t "$k makes its own version 4" rotate_and_seal $k parts $k.4; done
t "west destroys its own" plain_p11_destroy west secrkey parts@4
t "the synchronization reports the other one" refused_text 8 'destroyed a different key' as_user hagroup synchronize both
t "east has kept it" opens east parts east.4
t "the key is destroyed in both" eval 'plain key destroy east parts && plain key destroy west parts --confirm parts && synchronizes'

# -- protection --
t "the group has more keys" pairs guarded lifted forgotten
for k in lifted forgotten; do t "$k is protected everywhere" as_user key config both $k --deletion protect; done
t "only east protects a key" plain key config east guarded --deletion protect
t "west destroys its copy" plain key destroy west guarded --confirm guarded
t "east lifts a protection and destroys the key" eval 'plain key config east lifted --deletion allow && plain key destroy east lifted'
t "west does so without a grace period" eval 'plain key config west forgotten --deletion allow && plain key destroy west forgotten --confirm forgotten'
as_user hagroup synchronize both >synchronized 2>&1
t "the synchronization reports the copies whose protection was lifted" is "$? $(grep -oP "refused '\K[^']+" synchronized | sort -u | xargs)" "8 forgotten lifted"
t "neither has returned" eval 'prints_no lifted labels_in east && prints_no forgotten labels_in west'
t "the protection that west never knew wins" signs_everywhere guarded
t "the other protections are lifted" eval 'plain key config west lifted --deletion allow && plain key config east forgotten --deletion allow'
t "those destructions then spread" eval 'synchronizes && nowhere "^(lifted|forgotten)"'

# -- a destruction meets a denial or a rotation --
for k in denied allowed rotated; do t "the group has three versions of $k" three_versions both $k; done
t "west denies a deletion early" plain key config west allowed --deletion deny
for k in denied allowed; do t "east, which has a grace period, allows the deletion of $k" plain key config east $k --deletion allow; done
t "west denies one later" plain key config west denied --deletion deny
for k in denied allowed; do t "east destroys $k" plain key destroy east $k --confirm $k; done
t "west allows a deletion, and east rotates that key" eval 'plain key config west rotated --deletion allow && plain key rotate east rotated'
t "west destroys it" plain key destroy west rotated --confirm rotated
t "the group synchronizes them" eval 'as_user hagroup synchronize both >synchronized 2>&1'
t "it warns of the later denial" grep "'denied' denies deletion" synchronized
t "that key is back" opens_everywhere denied denied.{1,3}
t "the earlier denial stops nothing" nowhere ^allowed
t "it warns only of the rotated key's loss" is "$(grep -oP "'\K[^']+(?=' was rotated here)" synchronized)" rotated
t "the key's name undeletes its old versions" eval 'as_user key undelete both rotated && opens_everywhere rotated rotated.{1,3}'

# -- a key that is bound in one keyring --
for k in east west; do
    t "only $k binds a key" eval "as_user key create both --type aes:256 --label in-$k && as_user key rotate both in-$k && plain key config $k in-$k --enforce"
    t "the group's dry run counts it" refused_text 0 '^would bind keys: 1$' as_user key config both in-$k --enforce --dry-run
    t "the group binds it, given a version" refused_text 0 '^keys bound: 1$' as_user key config both in-$k@2 --enforce
    for at in east west; do t "it is bound in $at" is "$(plain --json key show $at in-$k | jq .enforced)" true; done
done
t "the keyrings agree" synchronizes

# -- a trim outside the group --
t "the group has a key to trim" three_versions both aside
t "west leaves" as_user hagroup remove both west
t "it trims that key" eval 'plain key config west aside --min-decryption 3 --min-encryption 3 && plain key trim west aside 3 --confirm aside'
t "its return reports the trimmed versions" refused_text 8 "west@0 refused 'aside@2'.*has trimmed" as_user hagroup add both west
t "the next synchronization reports them too" refused_text 8 "west@0 refused 'aside@2'.*has trimmed" as_user hagroup synchronize both
t "they have not returned" prints_no '^aside(@[12].*)?$' labels_in west
t "the group finishes the trim" eval 'as_user key trim both aside 3 --confirm aside && synchronizes && nowhere "^aside(@[12].*)?$"'

# -- restores --
restore() { admin m1 backup restore "$DIR/backup" --share shares/share-1.txt --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)" "$@"; }
t "the group has keys for a backup" pairs restored pruned
t "a recovery key is created" admin m1 backup key 1 ann --out shares --po-pin-file "$(pin po)"
t "a backup is made" admin m1 backup create --out "$DIR/backup"
t "both are destroyed" eval 'plain key destroy west restored --confirm restored && plain key destroy west pruned --confirm pruned && synchronizes'
t "one is restored in east" restore --keyring east --key restored --pin-file "$(pin demo)"
t "it comes back everywhere" eval 'synchronizes && signs_everywhere restored'
t "the tombstones are pruned" as_user hagroup synchronize both --prune
t "east is restored as a whole" eval 'erase_keyring east && restore --keyring east --with-destroyed && back east'
t "the pruned destruction no longer counts" eval 'synchronizes && signs_everywhere pruned'
t "the restored keyring's own destructions do" eval 'plain key destroy east pruned && synchronizes && nowhere ^pruned'

# -- the automatic repair --
t "the group has a last key" pairs automatic
t "its recovery is automatic" as_user hagroup recover both relogin
driver client/ringkeep.conf both "$(pin demo)" sign stop >load.out 2>&1 &
application=$!
t "an application of the KRCO runs" wait_ok 20 "the load" test -s load.out
t "the key is destroyed in one keyring" plain key destroy west automatic --confirm automatic
t "the application destroys it in the other" wait_ok 30 "the repair" nowhere ^automatic
touch stop
wait "$application"
t "the application has had no error" is $? 0
e2e_finish
