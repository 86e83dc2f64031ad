#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fills the disk in the middle of a backup, a keyring migration and a restore. Each operation fails with the reason,
# leaves nothing behind, and succeeds once space is free.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m true 2>/dev/null; then
        echo "skip full disks: small disks of its own take root and a mount namespace"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
end_disks() {
    local code=$?
    "$here/deploy/down.sh" >/dev/null 2>&1
    [ "$e2e_failed" -eq 0 ] || e2e_print_logs
    umount -l "$DIR/m1/backup" "$DIR/m1"
    (exit "$code")
    e2e_end
}
trap end_disks EXIT
disk() { mkdir -p "$1" && mount -t tmpfs -o "size=$2,mode=755" none "$1" && chown "$3" "$1"; }
OBJECTS=20000
t "the member gets a 600 MB disk" disk "$DIR/m1" 600m root:
write_conf m1 1 'disk_floor = 60000000'
t "the backup directory gets a 100 MB disk" disk "$DIR/m1/backup" 100m ringkeep:
MEMBERS=1 t "a cluster is up" up
t "the keyring is filled with $OBJECTS objects" fill_members demo "$OBJECTS"
t "the member responds after the bulk load" wait_ok 20 "m1 answers" admin m1 status
authorize() { member_is m1 authorized || admin m1 cluster unseal --co-pin-file "$(pin co)"; }
t "the member is authorized after the bulk load" retry_ok 20 "m1 authorized" authorize
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is created" admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)"

full=$DIR/m1/backup/filler
half_way() { # FILE BYTES FILLER COMMAND...: fills the disk once FILE reaches BYTES
    python3 "$here/tests/lib/half_way.py" "$(daemon_pid m1)" "$1" "$2" "$3" "${LEFT:-0}" &
    local filler=$!
    if ! wait_ok 20 "the start of half_way.py" test -e "$3"; then
        kill "$filler" 2>/dev/null
        return 1
    fi
    "${@:4}"
    local code=$?
    wait "$filler"
    return "$code"
}
nothing_left() { rm -f "$full" && prints_nothing find "$DIR/m1/backup" -type f; }
t "a backup reports a disk that fills up midway" refused_text 1 'the backup disk is full' half_way "$DIR/m1/backup/create.part" 3000000 "$full" admin m1 backup create --out "$DIR/one.rkbackup"
t "the failed backup leaves no file" nothing_left
t "the backup succeeds once space is free" admin m1 backup create --out "$DIR/one.rkbackup"
t "keyring import refuses a backup file" refused_text 2 'is a backup, not an exported keyring' admin m1 keyring import "$DIR/one.rkbackup"
t "the keyring's policies allow cloning" krso --policy private_cloning=1 --policy secret_cloning=1
words=$(python3 "$here/tests/lib/migration.py" request "$DIR/request" "$DIR/keys")
export_it() { admin m1 keyring export demo --to "$DIR/request" --core "$words" --out "$DIR/demo.keyring" --co-pin-file "$(pin co)"; }
t "a keyring export reports a disk that fills up midway" refused_text 1 'the backup disk is full' half_way "$DIR/m1/backup/create.part" 3000000 "$full" export_it
t "the failed export leaves no file" nothing_left
t "the export succeeds once space is free" export_it

# -- a restore ------------------------------------------------------------------------------------------
t "the keyring is deleted" erase_keyring demo
back() { admin m1 backup restore "$DIR/one.rkbackup" --keyring demo --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"; }
t "a restore reports a disk that fills up during the upload" refused_text 1 'free up space|No space left on device' half_way "$DIR/m1/backup/upload.part.*" 3000000 "$full" back
t "the failed upload leaves no file" nothing_left
gone() { prints_no '\<demo\>' admin m1 keyring list; }
next=$(find "$DIR/m1/raft" -name 'open-*' | sed 's/.*-//' | sort -n | tail -n 1)
LEFT=50000000 # bytes left free: below disk_floor, but enough for writes in progress
t "a keyring restore reports a data disk that fills up midway" refused_text 1 "a member's disk is full, and nothing was restored" half_way "$DIR/m1/raft/open-$((next + 1))" 1 "$DIR/m1/filler" back
t "the failed restore leaves no keyring" gone
rm -f "$DIR/m1/filler"
t "the keyring is restored once space is free" retry_ok 30 "restored" back

# -- a full cluster restore --
back_again() { admin m1 keyring list | grep -w "$OBJECTS"; }
t "the member is stopped to be wiped" stop_member m1
rm -rf "$DIR"/m1/{store,raft,core,tls,audit,ctl,run.pid} "$DIR/secrets/cores"
start_member m1
t "the wiped member starts" wait_ok 20 "the admin socket of m1" admin m1 --json status
t "the wiped member's core is initialized" admin m1 init m1 --so-pin-file "$(pin so-m1)"
restore() { admin m1 backup restore "$DIR/one.rkbackup" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)"; }
is_empty() { member_is m1 initialised && prints_nothing find "$DIR/m1/raft" "$DIR/m1/store" -name 'open-*' -o -name 'restore.*'; }
t "a cluster restore reports a disk that fills up midway" refused_text 1 'the disk is full, and nothing was restored: free up space' half_way "$DIR/m1/raft/open-4" 1 "$DIR/m1/filler" restore
t "the failed cluster restore leaves the member empty" wait_ok 20 "an empty member" is_empty
rm -f "$DIR/m1/filler"
daemon=$(daemon_pid m1)
expect_death KILL "$(daemon_pid m1)"
LEFT="kill" half_way "$DIR/m1/raft/open-4" 1 "$DIR/watched" restore >"$DIR/output" 2>&1
restore_status=$?
t "the daemon is killed during a second restore" wait_ok 20 "the daemon's end" test ! -e "/proc/$daemon"
t "the restore command fails when the daemon is killed" test "$restore_status" -ne 0
restored_or_empty() { is_empty || back_again; }
t "an interrupted restore leaves the member empty or fully restored" wait_ok 20 "the member" restored_or_empty
restored() { back_again || restore; }
t "the cluster is restored after the interruption" restored
t "the restored keyring has all its objects" wait_ok 20 "the keyring" back_again
e2e_finish
