#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Commands that leave out or erase a keyring's deleted keys say so.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
as_co() { admin m1 "$@" --co-pin-file "$(pin co)"; }
restore() { as_co backup restore "$DIR/all" --keyring demo --share shares/share-1.txt --so-pin-file "$(pin so-m1)" --pin-file "$(pin demo)" "$@"; }
MEMBERS=1 t "a cluster is up" up
cd "$DIR" || exit
t "the keyring may be exported" as_user policy set --keyring demo --policy private_cloning=1 --policy secret_cloning=1
t "it gets a grace period" grant_grace
t "a key is generated" make_key tls
t "it is destroyed" key destroy tls
t "a dry run of the keyring's deletion counts it" refused_text 0 'its 2 objects' as_co keyring delete demo delete --dry-run
mkdir m2 && cp -p "$(pin so-m1)" "$(pin so-m2)"
printf '[member]\nname = m2\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
    $((BASE + 1802)) $((BASE + 1803)) $((BASE + 1805)) >m2/ringkeepd.conf
start_member m2
t "a second core is initialized" init_core m2
t "it creates another cluster" admin m2 cluster create other --so-pin-file "$(pin so-m2)" --po-pin-file "$(pin po)" \
    --co-pin-file "$(pin co)" --domain-pin-file "$(pin domain)"
t "its request names no local socket for the other cluster" refused_text 0 'ringkeep keyring export' admin m2 keyring request --out request
t "the export reports the omission" refused_text 0 'grace period are not exported: 2' \
    as_co keyring export demo --to request --out exported --core "$(member_field m2 fingerprint)"
t "the export names no local socket either" refused_text 0 'ringkeep keyring import' \
    as_co keyring export demo --to request --out again --core "$(member_field m2 fingerprint)"
t "a recovery key is created" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "a backup is created" admin m1 backup create --out "$DIR/all"
t "a restore of the key names the right command" refused_text 5 'use ringkeep key undelete, or a backup from before' restore --key tls
t "the key is undeleted" key undelete tls
t "a copy reports what it omits of the backup" refused_text 0 'in their grace period.*: 2' restore --label copy
t "a second key is generated" make_key other
t "the second key is destroyed" key destroy other
t "a keyring's deletion announces both keys" refused_text 0 'its 4 objects' as_co keyring delete demo delete --dry-run
deletion_counts() { as_co --json keyring delete demo delete | jq -c '[.objects, .objects_in_grace]'; }
t "its result accounts for both" is "$(deletion_counts)" '[2,2]'
e2e_finish
