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
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
end_disks() {
    local code=$?
    "$here/deploy/down.sh" >/dev/null 2>&1
    [ "$e2e_failed" -eq 0 ] || e2e_tell
    umount -l "$DIR/m1/backup" "$DIR/m1"
    (exit "$code")
    e2e_end
}
trap end_disks EXIT
disk() { mkdir -p "$1" && mount -t tmpfs -o "size=$2,mode=755" none "$1" && chown "$3" "$1"; }
OBJECTS=20000
t "the member has small disks" disk "$DIR/m1" 600m root:
write_conf m1 1 'disk_floor = 60000000'
t "one of them for backups" disk "$DIR/m1/backup" 100m ringkeep:
MEMBERS=1 t "a cluster is up" up
t "with $OBJECTS objects" fill_members demo "$OBJECTS"
t "it serves" wait_ok 20 "m1 answers" admin m1 status
authorize() { member_is m1 authorized || admin m1 cluster authorize --co-pin-file "$(pin co)"; }
t "and is authorized" wait_ok 20 "m1 authorized" authorize
t "there is a recovery key" admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)"

full=$DIR/m1/backup/filler
half_way() { # half_way FILE BYTES FILLER COMMAND...
    python3 "$here/tests/lib/half_way.py" "$(daemon_pid m1)" "$1" "$2" "$3" "${LEFT:-0}" &
    local filler=$!
    until [ -e "$3" ]; do sleep 0.05; done
    "${@:4}"
    local code=$?
    wait "$filler"
    return "$code"
}
nothing_left() { rm -f "$full" && prints_nothing find "$DIR/m1/backup" -type f; }
t "a backup whose disk is full half-way says so" refused_text 1 'the backup disk is full' half_way "$DIR/m1/backup/create.part" 3000000 "$full" admin m1 backup create --out "$DIR/one.rkbackup"
t "and leaves nothing" nothing_left
t "with room it is made" admin m1 backup create --out "$DIR/one.rkbackup"
t "it is no keyring for another cluster" refused_text 2 'is a backup, not an exported keyring' admin m1 keyring import "$DIR/one.rkbackup"
t "the keyring may move" krso --policy private_cloning=1 --policy secret_cloning=1
words=$(python3 "$here/tests/lib/migration.py" request "$DIR/request" "$DIR/keys")
export_it() { admin m1 keyring export demo --to "$DIR/request" --core "$words" --out "$DIR/demo.keyring" --co-pin-file "$(pin co)"; }
t "a keyring for another cluster, too" refused_text 1 'the backup disk is full' half_way "$DIR/m1/backup/create.part" 3000000 "$full" export_it
t "leaves nothing" nothing_left
t "with room it is exported" export_it

# -- a restore ------------------------------------------------------------------------------------------
t "the keyring is deleted" admin m1 keyring delete demo destroy --co-pin-file "$(pin co)"
back() { admin m1 backup restore "$DIR/one.rkbackup" --keyring demo --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"; }
t "a file that does not fit on its way to the member" refused_text 1 'free up space|No space left on device' half_way "$DIR/m1/backup/upload.part" 3000000 "$full" back
t "leaves nothing" nothing_left
gone() { prints_no '\<demo\>' admin m1 keyring list; }
next=$(find "$DIR/m1/raft" -name 'open-*' | sed 's/.*-//' | sort -n | tail -n 1)
LEFT=50000000 # the member's own disk: below its floor, with room for what is under way
t "the member's own disk is full half-way" refused_text 1 "a member's disk is full, and nothing was restored" half_way "$DIR/m1/raft/open-$((next + 1))" 1 "$DIR/m1/filler" back
t "the keyring is not there" gone
rm -f "$DIR/m1/filler"
t "with room the keyring comes back" wait_ok 30 "restored" back

# -- a cluster that begins anew ----------------------------------------------------------------------------
back_again() { admin m1 keyring list | grep -w "$OBJECTS"; }
t "the member is lost" stop_member m1
rm -rf "$DIR"/m1/{store,raft,core,tls,audit,ctl,run.pid} "$DIR/secrets/cores"
start_member m1
t "and begins empty" wait_ok 20 "the admin socket of m1" admin m1 --json status
t "with a new core" admin m1 init m1 --so-pin-file "$(pin so-m1)"
restore() { admin m1 backup restore "$DIR/one.rkbackup" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)"; }
is_empty() { member_is m1 initialised && prints_nothing find "$DIR/m1/raft" "$DIR/m1/store" -name 'open-*' -o -name 'restore.*'; }
t "its disk is full half-way" refused_text 1 'the disk is full, and nothing was restored: free up space' half_way "$DIR/m1/raft/open-4" 1 "$DIR/m1/filler" restore
t "it is as empty as before" wait_ok 20 "an empty member" is_empty
rm -f "$DIR/m1/filler"
daemon=$(daemon_pid m1)
expect_death KILL "$(daemon_pid m1)"
LEFT="kill" half_way "$DIR/m1/raft/open-4" 1 "$DIR/watched" restore >"$DIR/said" 2>&1
said=$?
t "with room the same command begins once more" wait_ok 20 "the daemon's end" test ! -e "/proc/$daemon"
t "its daemon is killed meanwhile" test "$said" -ne 0
whole_or_empty() { is_empty || back_again; }
t "it is as empty as before once more, or whole where it was that quick" wait_ok 20 "the member" whole_or_empty
restored() { back_again || restore; }
t "and is restored" restored
t "with all its objects" wait_ok 20 "the keyring" back_again
e2e_finish
