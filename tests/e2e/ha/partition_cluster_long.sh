#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Partitions on three members: concurrent writers, rates, metrics, archives and bulk creation.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
t "three members start" start
t "a V1 partition is created" new_partition shop --size 64K --version 1
t "a key is generated in the partition" as_user key create shop --label tenant-key
t "the key is extracted as a blob" as_user key extract shop tenant-key --out "$DIR/blob"
clients_at m1 m2 m3
t "the partition is assigned to three clients" admin m1 keyring assign shop at-m1 at-m2 at-m3 --po-pin-file "$(pin po)"
race() {
    local m pids=()
    for m in m1 m2 m3; do
        CONF=$(at "$m") application shop fill &
        pids+=($!)
    done
    for m in "${pids[@]}"; do wait "$m" || return; done
}
t "writers at three members get CKR_DEVICE_MEMORY" race
between() { echo "$2" && [ "$1" -le "$2" ] && [ "$2" -le "$3" ]; }
for m in m1 m2 m3; do t "$m is within the quota" between 64900 "$(figure shop used_bytes "$m")" 65536; done

hsm=$DIR/backup-hsm
mkdir "$hsm" "$DIR/remote"
# Stands in for sshd's forced command; smk_backup.sh uses the real one.
printf '#!/bin/sh\nshift 2\nSSH_ORIGINAL_COMMAND="$*" exec "%s" smk serve "%s"\n' "$BUILD/ringkeep" "$hsm" >"$DIR/remote/ssh"
chmod +x "$DIR/remote/ssh"
archive() { PATH=$DIR/remote:$PATH as_user partition archive "$@"; }
t "archiving a partition requires a cloning domain" refused_text 1 'no cloning domain' archive backup shop "$hsm/one"
for d in ours theirs; do t "cloning domain $d is created" client domain create --out "$DIR/$d"; done
t "a spare partition is created" new_partition spare --size 1K --version 1
t "a partition with more permissive policies is created" new_partition loose --size 64K --version 1 --policy private_wrap=1
for p in shop spare loose; do t "partition $p joins the cloning domain" add_domain "$p" "$DIR/ours" co tenant; done
t "a keyring that allows cloning is created" new_keyring other private_cloning=1 secret_cloning=1
t "the keyring joins a different cloning domain" add_domain other "$DIR/theirs"
t "the partition is archived to a local Backup HSM" archive backup shop "$hsm/one"
t "the partition is archived to a remote Backup HSM" archive backup shop backup@127.0.0.1:two
t "an existing archive is not overwritten" refused_text 6 'already exists: choose another slot name' archive backup shop "$hsm/two"
t "the local archive list shows the partition" succeeds_with 'one +shop' archive list "$hsm"
t "the remote archive list shows the object count" is "$(archive list backup@127.0.0.1: --json | json 'd["rows"][1]["objects"]')" "$(figure shop objects)"
t "the Python implementation opens the archive" /usr/bin/python3 "$here/tests/lib/archive.py" "$hsm/one" "$DIR/ours" tenant-key "$hsm/forged"
mkdir "$DIR/full"
for n in {1..100}; do ln "$hsm/one" "$DIR/full/$n"; done
t "a full Backup HSM refuses another archive" refused_text 1 '100 archives: remove an old one' archive backup shop "$DIR/full/more"
head -c 5000 "$hsm/one" >"$hsm/cut"
t "restore refuses a truncated archive" refused_text 1 'damaged or incomplete; nothing was changed' archive restore spare "$hsm/cut"
t "restore refuses a file that is not an archive" refused_text 1 'not a partition archive' archive restore spare "$DIR/blob"
t "restore refuses a target in another domain" refused_text 1 'domain' archive restore other "$hsm/one"
t "restore refuses a target with more permissive policies" refused_text 1 'more permissive' archive restore loose "$hsm/one"
t "restore refuses an archive with altered policies" refused_text 1 'blob' archive restore loose "$hsm/forged"
t "restore refuses a target that is too small" refused_text 1 'partition is full' archive restore spare "$hsm/one"
t "failed restores leave no objects" is "$(figure spare objects) $(figure loose objects)" "0 0"
t "the spare partition is enlarged" partition resize spare --size 128K
t "an archive is restored from the remote Backup HSM" archive restore spare backup@127.0.0.1:two
t "restoring an archive can be repeated" archive restore spare "$hsm/one"
t "the restored partition has all objects" is "$(figure spare objects)" "$(figure shop objects)"
t "the original public key is exported" as_user key export-public shop tenant-key --out "$DIR/public"
t "the original public key verifies the restored key's signature" signs_as spare tenant-key "$DIR/public"
t "the restored masking key opens the original's blob" as_user key insert spare "$DIR/blob"
own_masking_key() {
    new_partition used --size 128K --version 1 && add_domain used "$DIR/ours" co tenant &&
        as_user key create used --label own && as_user key extract used own --out "$DIR/own-blob"
}
t "a partition with its own masking key is created" own_masking_key
t "restore refuses to replace a different masking key" refused_text 6 'has a different masking key' archive restore used "$hsm/one"
t "restore --objects-only accepts a target with a different masking key" archive restore used "$hsm/one" --objects-only

t "a partition rate limit is set" partition resize shop --size 128K --rate 25
t "the rate limit is enforced within 10%" between 90 "$(CONF=$(at m1) application shop rate 4)" 110
many() { admin m1 keyring create many --count "$1" --co-pin-file "$(pin co)" --password-pin-file "$(pin first)"; }
t "the keyring limit is raised to allow 70 more" admin m1 policy set --policy keyrings=76 --so-pin-file "$(pin so-m1)"
t "bulk creation shows progress" succeeds_with '64 of 68' many 68
t "bulk creation resumes and reaches the keyring limit" succeeds_with 'made +2' many 70
stop_member m1
printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90)) >>"$DIR/m1/ringkeepd.conf"
start_member m1
t "metrics show the quota" wait_ok 5 metrics succeeds_with 'partition_size_bytes.partition="shop". 131072' \
    curl -s --noproxy '*' "http://127.0.0.1:$((BASE + 90))/metrics"
e2e_finish
