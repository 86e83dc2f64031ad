#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Partitions on one member: quota, versions, profiles and migration.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
MEMBERS=1 t "a member starts" start
t "the standard profile is set" admin m1 policy set --profile standard --so-pin-file "$(pin so-m1)"
t "an unknown profile is refused" refused_text 2 'must be standard, enterprise' admin m1 policy set --profile huge
t "partition create requires a size" refused_text 2 'requires a size' partition create shop
for size in -1 5 1G 4Kx 99999999999999999999M; do
    t "partition size $size is refused" refused_text 2 'size must be from' partition create shop --size="$size"
done
t "an invalid partition rate is refused" refused_text 2 'rate must be' partition create shop --size 4K --rate fast
t "an invalid partition version is refused" refused_text 2 'version must be 0 or 1' partition create shop --size 4K --version 2
t "a partition is created with its officers" new_partition shop --size 4K --policy private_masking=1
t "a duplicate partition label is refused" refused_text 6 'a partition or keyring has this label' partition create shop --size 4K
t "the partition stores a key" as_user key create shop --label tls
t "C_GetTokenInfo reports the quota" is "$(application shop memory)" "4096 $(figure shop free_bytes)"
t "a V0 partition refuses key extraction" refused_text 1 'policy 41' as_user key extract shop tls --out "$DIR/blob"
used=$(figure shop used_bytes)
t "a second key is generated" as_user key create shop --label spare
t "the second key is destroyed" as_user key destroy shop spare
t "destroying a key frees its space" is "$(figure shop used_bytes)" "${used:-none}"
restore_shop() {
    admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)" && admin m1 backup create --out shop.rkbackup &&
        erase_keyring shop && admin m1 backup restore shop.rkbackup --keyring shop --share shares/share-1.txt \
        --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
}
t "the partition is erased, and restored from a backup" restore_shop
t "its live keys take the same space" is "$(figure shop used_bytes)" "${used:-none}"
t "a full partition returns CKR_DEVICE_MEMORY" application shop fill
t "the CLI reports that the partition is full" refused_text 1 'partition is full' as_user key create shop --label more
t "a partition cannot shrink below its used size" refused_text 1 'need more than this size' partition resize shop --size 1K
t "a partition cannot grow beyond the profile's limit" refused_text 1 'policy 63' partition resize shop --size 5M
t "partition resize requires --size or --rate" refused_text 2 'give --size, --rate or both' partition resize shop
t "the partition is enlarged" partition resize shop --size 1M
t "the enlarged partition takes another key" as_user key create shop --label more
for n in 2 3 4 5; do t "partition $n is created" partition create "p$n" --size 1K --version 1; done
t "the standard profile refuses a sixth partition" refused_text 1 'policy 62' partition create p6 --size 1K
t "partition list shows five partitions" is "$(admin m1 partition list --json | json 'len(d["rows"])')" 5
t "each partition reports its version" is "$(figure shop partition_version)$(figure p2 partition_version)" 01
t "partition delete refuses an ordinary keyring" refused_text 1 'not a partition' partition delete demo destroy
t "partition delete requires the CO password" refused 4 admin m1 partition delete p5 delete --co-pin-file "$(pin po)"
t "a live partition is not destroyed" refused_text 1 'first run: ringkeep partition delete p5 delete' partition delete p5 destroy
t "a partition is deleted with a grace period" partition delete p5 delete
t "partition show says that a deleted partition still has its keys" refused_text 5 'a deleted one still has its keys' admin m1 partition show p5
t "that partition is undeleted" admin m1 keyring undelete p5 --co-pin-file "$(pin co)"
t "a partition is deleted and destroyed" eval 'partition delete p5 delete && partition delete p5 destroy'
t "deleting a partition allows a new one" partition create p6 --size 1K
application shop sign "$DIR/stop" >"$DIR/signer" &
signer=$!
t "an application signs" wait_ok 10 "a signature" grep -q signing "$DIR/signer"
t "the partition migrates to a keyring while the application signs" partition migrate shop
touch "$DIR/stop"
wait "$signer"
t "the application keeps its slot, handle and login through the migration" is $? 0
t "the migrated keyring is V1 and allows key extraction" as_user key extract shop tls --out "$DIR/blob"

export SOFTHSM2_CONF=$DIR/softhsm.conf
softhsm=/usr/lib/softhsm/libsofthsm2.so
fill_token() {
    cd "$DIR" && mkdir tokens && echo "directories.tokendir = $DIR/tokens" >"$SOFTHSM2_CONF" &&
        openssl genpkey -algorithm EC -pkeyopt group:P-256 -out old.key && openssl pkey -in old.key -pubout -out old.pem &&
        softhsm2-util --init-token --free --label old --pin the-tenant-password --so-pin the-first-password &&
        pkcs11-tool --module "$softhsm" --login --pin the-tenant-password --write-object old.key --type privkey --label old --extractable --usage-sign
}
t "a SoftHSM token has a key" fill_token
t "the keyring adopts the token" as_user keyring adopt shop --module "$softhsm" --source-pin-file "$(pin tenant)"
t "the adopted key signs" signs_as shop old "$DIR/old.pem"
adopt() { as_user keyring adopt demo --module "$softhsm" --source-pin-file "$(pin tenant)"; }
t "another keyring has its own key under that label" as_user key create demo --label old
t "an adopted key does not take the label" refused_text 8 "cannot move.*'old'.*has its label" adopt
t "the label still selects one key" as_user sign demo old --in "$DIR/old.pem" --out "$DIR/signature"
e2e_finish
