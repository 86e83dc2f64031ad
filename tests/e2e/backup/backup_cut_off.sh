#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A backup made without a majority is marked as such. tests/unit/appliance/appliance_backups.c checks that a restore
# does not depend on its timestamp.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a cluster of three is up" up
shares=$DIR/secrets/shares
file=$DIR/old.rkbackup
co=(--co-pin-file "$(pin co)")
krco=(--pin-file "$(pin demo)")
aes() { client key create demo --type aes:256 --label "$1" "${krco[@]}"; }
labels() { client --json key list demo --linearizable "${krco[@]}" | json "' '.join(sorted(o['label'] for o in d['rows']))"; }
signal() { for m in "${@:2}"; do kill "-$1" "$(daemon_pid "$m")" || return; done; }

t "a key is made" aes kept
t "a second key is generated" aes gone
gone=$(client --json key list demo "${krco[@]}" | json "[o['object'] for o in d['rows'] if o['label'] == 'gone'][0]")
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is made" admin m3 backup key 1 alice --out "$shares" --po-pin-file "$(pin po)"
t "m3 makes a backup with a majority" admin m3 backup create
t "m1 and m2 are paused" signal STOP m1 m2
t "a backup without a majority succeeds with a warning" refused_text 0 'made without a majority' admin m3 backup create --out "$file"
to_stdout() { admin m3 backup create --out - >/dev/null; }
t "the majority warning also appears with --out -" refused_text 0 'made without a majority' to_stdout
t "m3 stores a backup without a majority" admin m3 backup create
t "verify warns about a backup made without a majority" refused_text 0 'made without a majority' admin m3 backup verify "$file"
t "backup list marks only the backup made without a majority" is "$(admin m3 --json backup list | json "sorted(r['majority'] for r in d['rows'])")" "['', 'no']"
own_row() { admin m3 status | grep -E '^m3 .* no quorum +now +may be stale'; }
t "m3's own row says that it is cut off" wait_ok 20 "the row" own_row
t "m1 and m2 resume" signal CONT m1 m2
t "a key is destroyed" retry_ok 30 "a majority" client key destroy demo "$gone" "${krco[@]}"
t "the keyring is destroyed" erase_keyring demo
t "a restore warns about a backup made without a majority" refused_text 0 'made without a majority' admin m1 backup restore "$file" --keyring demo \
    --share "$shares/share-1.txt" --so-pin-file "$(pin so-m1)" "${co[@]}"
t "the destroyed key stays destroyed after the restore" is "$(labels)" kept
e2e_finish
