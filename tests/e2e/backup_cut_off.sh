#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member without a majority makes a backup, which is marked. tests/unit/appliance/appliance_backups.c shows that
# its time does not matter to a restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
t "a cluster of three is up" up
shares=$DIR/secrets/shares
file=$DIR/old.rkbackup
co=(--co-pin-file "$(pin co)")
krco=(--pin-file "$(pin demo)")
aes() { client key generate demo --type aes:256 --label "$1" "${krco[@]}"; }
labels() { client --json key list demo --linearizable "${krco[@]}" | json "' '.join(sorted(o['label'] for o in d['rows']))"; }
signal() { for m in "${@:2}"; do kill "-$1" "$(daemon_pid "$m")" || return; done; }

t "a key is made" aes kept
t "and another" aes gone
gone=$(client --json key list demo "${krco[@]}" | json "[o['object'] for o in d['rows'] if o['label'] == 'gone'][0]")
t "a recovery key is made" admin m3 backup key 1 alice --out "$shares" --po-pin-file "$(pin po)"
t "m3 makes a backup with a majority" admin m3 backup create
t "the others stop answering" signal STOP m1 m2
t "m3 makes a backup, and warns" refused_text 0 'made without a majority' admin m3 backup create --out "$file"
to_stdout() { admin m3 backup create --out - >/dev/null; }
t "also beside standard output" refused_text 0 'made without a majority' to_stdout
t "and one that stays" admin m3 backup create
t "verify warns too" refused_text 0 'made without a majority' admin m3 backup verify "$file"
t "the list marks that one alone" is "$(admin m3 --json backup list | json "sorted(r['majority'] for r in d['rows'])")" "['', 'no']"
t "the others go on" signal CONT m1 m2
t "a key is destroyed" retry_ok 30 "a majority" client key destroy demo "$gone" "${krco[@]}"
t "and the keyring" admin m1 keyring delete demo destroy "${co[@]}"
t "the restore warns" refused_text 0 'made without a majority' admin m1 backup restore "$file" --keyring demo \
    --share "$shares/share-1.txt" --so-pin-file "$(pin so-m1)" "${co[@]}"
t "the key stays destroyed" is "$(labels)" kept
e2e_finish
