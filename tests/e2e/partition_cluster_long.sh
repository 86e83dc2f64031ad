#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Partitions on three members: concurrent writers, rates, metrics, archives and bulk creation.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
t "three members start" start
t "a partition" new_partition shop --size 64K --version 1
t "with a key" as_user key generate shop --label tenant-key
t "and a blob" as_user key extract shop tenant-key --out "$DIR/blob"
clients_at m1 m2 m3
t "for three clients" admin m1 keyring assign shop at-m1 at-m2 at-m3 --po-pin-file "$(pin po)"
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
t "an archive needs a domain" refused_text 1 'no cloning domain' archive backup shop "$hsm/one"
for d in ours theirs; do t "domain $d" client domain new "$DIR/$d"; done
t "a spare partition" new_partition spare --size 1K --version 1
t "a more permissive one" new_partition loose --size 64K --version 1 --policy private_wrap=1
for p in shop spare loose; do t "$p joins" add_domain "$p" "$DIR/ours" co tenant; done
t "a keyring" new_keyring other private_cloning=1 secret_cloning=1
t "of another domain" add_domain other "$DIR/theirs"
t "a local backup" archive backup shop "$hsm/one"
t "a remote backup" archive backup shop backup@127.0.0.1:two
t "nothing is overwritten" refused_text 6 'already exists: choose another slot name' archive backup shop "$hsm/two"
t "the local list" says 'one +shop' archive list "$hsm"
t "the remote list" is "$(archive list backup@127.0.0.1: --json | json 'd["rows"][1]["objects"]')" "$(figure shop objects)"
t "Python opens it" /usr/bin/python3 "$here/tests/lib/archive.py" "$hsm/one" "$DIR/ours" tenant-key "$hsm/forged"
mkdir "$DIR/full"
for n in {1..100}; do ln "$hsm/one" "$DIR/full/$n"; done
t "a full Backup HSM" refused_text 1 '100 archives: remove an old one' archive backup shop "$DIR/full/more"
head -c 5000 "$hsm/one" >"$hsm/cut"
t "a truncated archive" refused_text 1 'damaged or incomplete; nothing was changed' archive restore spare "$hsm/cut"
t "another file" refused_text 1 'not a partition archive' archive restore spare "$DIR/blob"
t "another domain" refused_text 1 'domain' archive restore other "$hsm/one"
t "looser policies" refused_text 1 'more permissive' archive restore loose "$hsm/one"
t "altered policies" refused_text 1 'blob' archive restore loose "$hsm/forged"
t "too little room" refused_text 1 'partition is full' archive restore spare "$hsm/one"
t "leave no object" is "$(figure spare objects) $(figure loose objects)" "0 0"
t "with more room" partition resize spare --size 128K
t "a remote restore" archive restore spare backup@127.0.0.1:two
t "can be repeated" archive restore spare "$hsm/one"
t "all objects are back" is "$(figure spare objects)" "$(figure shop objects)"
t "the original's public key" as_user key export-public shop tenant-key --out "$DIR/public"
t "verifies the restored key" signs_as spare tenant-key "$DIR/public"
t "the masking key is back" as_user key insert spare "$DIR/blob"
own_masking_key() {
    new_partition used --size 128K --version 1 && add_domain used "$DIR/ours" co tenant &&
        as_user key generate used --label own && as_user key extract used own --out "$DIR/own-blob"
}
t "a partition with its own masking key" own_masking_key
t "keeps it" refused_text 6 'has a different masking key' archive restore used "$hsm/one"
t "and takes the objects alone" archive restore used "$hsm/one" --objects-only

t "a rate is set" partition resize shop --size 128K --rate 25
t "and kept within 10%" between 90 "$(CONF=$(at m1) application shop rate 4)" 110
many() { admin m1 keyring create many --count "$1" --co-pin-file "$(pin co)" --password-pin-file "$(pin first)"; }
t "room for 70 more keyrings" admin m1 policy set --policy keyrings=76 --so-pin-file "$(pin so-m1)"
t "bulk creation shows progress" says '64 of 68' many 68
t "and resumes up to the limit" says 'made +2' many 70
stop_member m1
printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90)) >>"$DIR/m1/ringkeepd.conf"
start_member m1
t "metrics show the quota" wait_ok 5 metrics says 'partition_size_bytes.partition="shop". 131072' \
    curl -s --noproxy '*' "http://127.0.0.1:$((BASE + 90))/metrics"
e2e_finish
