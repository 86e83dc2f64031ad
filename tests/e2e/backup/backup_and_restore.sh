#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Loses a cluster with all its disks and restores it on another core from a backup and two of three shares; the same
# client then signs with the same keys. A bad file or share is reported and changes nothing. Also restores a deleted
# keyring into a running cluster, where its destroyed keys stay destroyed.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a cluster of one is up" up
shares=$DIR/secrets/shares
file=$DIR/one.rkbackup

sign() { client sign "$1" "$2" --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --out "$DIR/signature" --pin-file "$(pin demo)"; }
verify() { client verify "$1" "$2" --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --signature "$DIR/$3" --pin-file "$(pin demo)"; }
key_id() { client --json key list demo --pin-file "$(pin demo)" | json "' '.join(o['object'] for o in d['rows'] if o['label'] == '$1' and 'private' in o['class'])"; }
status() { admin m1 --json status | json "d['$1']"; }

# -- the recovery key, and a backup -----------------------------------------------------------------
t "a key pair is generated" make_key first
t "a second key pair is generated" make_key gone
t "an account is created" admin m1 account create kim monitor --po-pin-file "$(pin po)"
t "a second keyring is created" admin m1 keyring create spare --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "the second keyring is soft-deleted" admin m1 keyring delete spare delete --co-pin-file "$(pin co)"
t "a backup requires a recovery key" refused_text 5 'ringkeep backup key' admin m1 backup create --out "$file"
t "a share threshold above the number of holders is refused" refused_text 2 'number of shares' admin m1 backup key 3 alice,bob --po-pin-file "$(pin po)"
printf 'a PIN for bob\n' >"$DIR/pin.bob" && chmod 600 "$DIR/pin.bob"
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is made in three shares" refused_text 0 'give each share to its holder' admin m1 backup key 2 alice,bob,carol --out "$shares" --po-pin-file "$(pin po)"
t "a new recovery key does not overwrite existing shares" refused_text 6 'give a new directory with --out' admin m1 backup key 2 alice,bob,carol --out "$shares" --po-pin-file "$(pin po)"
t "the client signs before the backup" sign demo first
t "the client pins the recovery key" repeat_until 20 "the client to pin it" has_pinned_recovery_key sign demo first
cp "$DIR/signature" "$DIR/before"
ln -s one.rkbackup "$DIR/newest"
t "a backup is written through a symbolic link" admin m1 backup create --out "$DIR/newest"
t "writing a backup preserves the symbolic link" test -L "$DIR/newest"
t "a backup is created in the member's backup directory" admin m1 backup create
listed() { [ "$(admin m1 --json backup list | json 'len(d["rows"])')" -eq 1 ]; }
t "backup list shows the stored backup" listed
to_full() { admin m1 backup create --out - >/dev/full; }
t "a failure to write the backup is reported" refused_text 1 'cannot write the backup: No space left on device' to_full
deletes_leftover() {
    local name
    name=$(to_full 2>&1 | sed -n 's/.*the member keeps its copy until you run ringkeep backup delete //p')
    test -f "$DIR/m1/backup/$name" && admin m1 backup delete "$name" --confirm "$name" && test ! -e "$DIR/m1/backup/$name"
}
t "a failed download names the copy that the member keeps" deletes_leftover
t "the backup verifies" admin m1 backup verify "$file"
t "an independent implementation reads the backup" python3 "$here/tests/lib/backup.py" "$file" "$shares/share-1.txt" "$shares/share-3.txt"

drill_programs
drill() { BUILD=$DIR/bin admin m1 backup drill "$file" "$@"; }
t "a drill restores the backup into a temporary member" drill --share "$shares/share-2.txt" --share "$shares/share-3.txt"
drilled() { status last_drill | grep ": $1 objects opened\$"; }
t "status reports that the drill opened both public keys" drilled 'well, 2 of 4'
gone_again() { prints_nothing find "$DIR/drills" -name 'ringkeep-drill.*'; }
mkdir "$DIR/drills"
# Pauses the next drill when it starts its member: this wrapper stops the CLI, which is the launcher's grandparent.
mv "$DIR/bin/ringkeep-run" "$DIR"
cat >"$DIR/bin/ringkeep-run" <<EOF
#!/bin/sh
kill -STOP \$(ps -o ppid= -p \$PPID) && exec "$DIR/ringkeep-run" "\$@"
EOF
chmod +x "$DIR/bin/ringkeep-run"
(cd "$DIR" && exec "$DIR/bin/ringkeep" --socket m1/ctl/admin.sock --pins secrets/cores backup drill "$file" --dir "$DIR/drills" --share "$shares/share-2.txt" --share "$shares/share-3.txt" >/dev/null 2>&1) &
half=$!
runs() { [ -n "$(find "$DIR/drills" -name run.pid)" ]; }
t "a second drill starts its temporary member" wait_ok 20 "its member" runs
kill -TERM "$half" && kill -CONT "$half"
t "a terminated drill removes its directory" wait_ok 20 "no folder" gone_again
t "a drill without a terminal asks for --share" refused_text 2 'without a terminal; use --share FILE' setsid -w "$DIR/bin/ringkeep" --socket "$DIR/m1/ctl/admin.sock" backup drill "$file"
t "a drill refuses --pin-file without --keyring" refused_text 2 'gives a keyring password' drill --pin-file "$(pin demo)"
t "a drill reports a directory that it cannot create" refused_text 2 'cannot create a directory for the drill in' drill --dir "$DIR/nowhere" --share "$shares/share-2.txt" --share "$shares/share-3.txt"
rm "$DIR/bin/ringkeep-run"
t "a drill fails if the launcher is missing" refused_text 1 'the temporary member for the drill did not start' drill --share "$shares/share-2.txt" --share "$shares/share-3.txt"

# -- invalid backup files --
size=$(stat -c %s "$file")
head -c $((size - 300)) "$file" >"$DIR/cut"
cp "$file" "$DIR/edited" && flip_byte "$DIR/edited" $((size / 2))
{ cat "$file"; echo; } >"$DIR/longer"
t "verify detects a truncated backup" refused_text 1 'it is truncated' admin m1 backup verify "$DIR/cut"
t "verify detects a modified backup" refused_text 1 'modified after it was created' admin m1 backup verify "$DIR/edited"
t "verify detects trailing data" refused_text 1 'trailing data' admin m1 backup verify "$DIR/longer"
t "verify refuses a file that is not a backup" refused_text 1 'not a Ringkeep backup' admin m1 backup verify "$BUILD/ringkeep"
t "a full backup is not restored over a cluster" refused_text 1 'belongs to a cluster' admin m1 backup restore "$file" \
    --share "$shares/share-1.txt" --share "$shares/share-2.txt" --so-pin-file "$(pin so-m1)"

# -- a keyring that was deleted ---------------------------------------------------------------------------
gone=$(key_id gone)
t "a key is destroyed" client key destroy demo "$gone" --pin-file "$(pin demo)"
t "the keyring is deleted" erase_keyring demo
t "the destroyed keyring cannot be listed" refused_text 5 'no keyring' client key list demo --pin-file "$(pin demo)"
back() { admin m1 backup restore "$file" --keyring demo --share "$shares/share-3.txt" --share "$shares/share-1.txt" --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)" "$@"; }
t "backup open refuses another role's password" refused_text 4 'wrong password' admin m1 backup restore "$file" --keyring demo \
    --share "$shares/share-3.txt" --share "$shares/share-1.txt" --so-pin-file "$(pin co)" --co-pin-file "$(pin co)"
t "the destroyed keyring is restored" back
t "a keyring cannot be restored twice" refused_text 6 'the keyring already exists' back
t "the restored keyring is assigned to its client" admin m1 keyring assign demo demo-client --po-pin-file "$(pin po)"
t "a key of the restored keyring signs" sign demo first
t "a key destroyed after the backup stays destroyed" prints_nothing key_id gone

# -- a key that no core can open -------------------------------------------------------------------------------
t "the member is stopped" stop_member m1
t "one byte of a stored key is corrupted" "$BUILD/tests/standalone/store_breaker" "$DIR/m1/store" key
start_member m1
t "the member starts with the corrupted key" wait_ok 20 "the admin socket of m1" admin m1 --json status
t "the member with the corrupted key is authorized" admin m1 cluster unseal --co-pin-file "$(pin co)"
mv "$DIR/ringkeep-run" "$DIR/bin"
intact=$file file=$DIR/broken.rkbackup
t "a backup succeeds despite the corrupted key" admin m1 backup create --out "$file"
t "a drill with the keyring's password names the corrupted key" refused_text 1 'keyring demo: the object first, [0-9a-f]* cannot be decrypted' drill --share "$shares/share-2.txt" --share "$shares/share-3.txt" --keyring demo --pin-file "$(pin demo)"
t "status reports that the failed drill opened the other objects" drilled 'FAILED, 2 of 3'
file=$intact

# -- everything is lost --------------------------------------------------------------------------------------
t "one more backup is made" admin m1 backup create
cp -a "$DIR/m1/backup" "$DIR/newer"
t "the member is stopped" stop_member m1
printf '[backup]\nevery_hours = 1\nkeep = 2\n' >>"$DIR/m1/ringkeepd.conf"
rm -rf "$DIR"/m1/{store,raft,core,tls,backup,log,ctl,run.pid}
start_member m1
t "the wiped member starts" wait_ok 20 "the admin socket of m1" admin m1 --json status
rm -f "$DIR/secrets/cores"
t "the wiped member's core is initialized" admin m1 init m1 --so-pin-file "$(pin so-m1)"
restore() { admin m1 backup restore "$file" --so-pin-file "$(pin so-m1)" "$@"; }
tr '[:lower:]' '[:upper:]' <"$shares/share-2.txt" | sed 's/$/\r/' >"$DIR/typed"
sed '/^#/!s/a/i/' "$shares/share-2.txt" >"$DIR/misread"
t "a restore refuses one of two required shares" refused_text 2 'this backup requires 2 shares' restore --share "$shares/share-1.txt"
t "a restore detects a typo in a share" refused_text 1 'has a typo: compare the words' restore --share "$DIR/misread" --share "$shares/share-1.txt"
t "a restore refuses a file that is not a share" refused_text 1 'a share must have 22 words' restore --share "$(pin po)" --share "$shares/share-1.txt"
t "a restore refuses the same share twice" refused_text 2 'share of alice is given twice' restore --share "$shares/share-1.txt" --share "$shares/share-1.txt"
t "a restore names the holder of a wrong share" refused_text 4 'the share of bob does not belong' restore --share "$shares/share-1.txt" --share <(python3 "$here/tests/lib/backup.py" --wrong "$shares/share-2.txt")
still_empty() { member_is m1 initialised; }
cp -p "$DIR"/newer/*.rkbackup "$DIR/m1/backup"
t "a restore is refused if the member has a newer backup" refused_text 1 'a newer backup of the cluster' restore --share "$shares/share-1.txt" --share "$shares/share-2.txt"
rm "$DIR"/m1/backup/*.rkbackup
t "refused restores leave the member empty" still_empty
t "two shares restore the cluster, one in uppercase with CRLF" restore --share "$DIR/typed" --share "$shares/share-3.txt"
t "the restored member is authorized" wait_ok 20 "m1 authorized" member_is m1 authorized
t "the same client signs after the restore" retry_ok 20 "a signature" sign demo first
t "a signature from before the restore verifies" verify demo first before
t "the client generates a key after the restore" make_key after
has_kim() { admin m1 account list | grep -w kim; }
t "the account is restored" has_kim
t "a soft-deleted keyring can be undeleted after the restore" admin m1 keyring undelete spare --co-pin-file "$(pin co)"
has_backups() { [ "$(admin m1 --json backup list | json 'len(d["rows"])')" -eq "$1" ]; }
t "the member creates a scheduled backup" wait_ok 20 "a backup" has_backups 1
three() { admin m1 backup create && admin m1 backup create && has_backups 3; }
t "manual backups do not count for keep = 2" three
e2e_finish
