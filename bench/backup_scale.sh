#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make backup-scale OBJECTS=896000`: backs up that many objects while keys are being created, then discards the
# cluster and restores it. The objects are loaded into the store offline beforehand. The last line gives the file
# size, the seconds for backup, check and restore, and the longest pause in key creation.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
OBJECTS=${OBJECTS:-896000}
[[ $OBJECTS =~ ^[0-9]+$ ]] && [ "$OBJECTS" -le 1000000 ] || fail "OBJECTS is a number up to 1000000 (the bound of one keyring), not '$OBJECTS'"
have=$(df --output=avail -B1 "${TMPDIR:-/tmp}" | tail -n 1)
[ "$have" -gt $((OBJECTS * 6144 + 536870912)) ] || fail "$OBJECTS objects want $((OBJECTS * 6144 >> 20)) MiB in ${TMPDIR:-/tmp}"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
secrets=$DIR/secrets file=$DIR/all.rkbackup
objects() { admin m1 --json keyring list | python3 -c 'import json,sys; print(next(r["objects"] for r in json.load(sys.stdin)["rows"] if r["label"] == "bulk"))'; }
seconds() { # seconds COMMAND..: runs the command and prints its duration
    local began
    began=$(date +%s.%N)
    "$@" >"$DIR/output" 2>&1 || fail "$* ended with $?: $(tail -n 3 "$DIR/output")"
    awk -v a="$began" -v b="$(date +%s.%N)" 'BEGIN { printf "%.1f", b - a }'
}

echo "1. a member with $OBJECTS objects"
write_conf m1 1
MEMBERS=1 WORKERS=1 "$here/deploy/up.sh" >"$DIR/up.log" 2>&1 || fail "the member did not come up: $(tail -n 3 "$DIR/up.log")"
admin m1 keyring create bulk --co-pin-file "$secrets/co.pin" --password-pin-file "$secrets/demo.pin" >/dev/null
fill_members bulk "$OBJECTS" || fail "the store could not be filled"
wait_for 60 "the admin socket" admin m1 --json status
admin m1 cluster unseal --co-pin-file "$secrets/co.pin" >/dev/null
wait_for 60 "m1 to be authorized" member_is m1 authorized
served() { "$BUILD/ringkeep" slots | grep -qw demo; }
wait_for 60 "the member to accept the client" served
admin m1 backup schedule 0 >/dev/null
admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$secrets/po.pin" >/dev/null

echo "2. a backup while keys are made"
"$BUILD/tests/standalone/key_generator" "$RINGKEEP_CONF" demo "$secrets/demo.pin" 3600 4 > >(watch_writes "$DIR/writes" 2>"$DIR/errors") &
maker=$!
bench_pids+=("$maker")
sleep 2
made=$(seconds admin m1 backup create --out "$file")
kill -TERM "$maker"
wait "$maker" 2>/dev/null || true
counted() { [ -s "$DIR/writes" ]; }
wait_for 5 "the count" counted
[ ! -s "$DIR/errors" ] || fail "a creation saw an error: $(tail -n 3 "$DIR/errors")"
read -r writes gap _ <"$DIR/writes"
checked=$(seconds admin m1 backup verify "$file")

echo "3. all is lost, and comes back"
end_member m1 || fail "m1 does not stop"
rm -rf "$DIR/m1"/{store,raft,core,tls,backup,audit,log,ctl,run.pid} "$secrets/cores"
run_member m1
wait_for 30 "the admin socket" admin m1 --json status
admin m1 init m1 --so-pin-file "$secrets/so-m1.pin" >/dev/null
restored=$(seconds admin m1 backup restore "$file" --share "$DIR/shares/share-1.txt" --so-pin-file "$secrets/so-m1.pin")
[ "$(objects)" -eq "$OBJECTS" ] || fail "$(objects) objects came back"
echo "backup-scale objects=$OBJECTS bytes=$(stat -c %s "$file") backup_seconds=$made verify_seconds=$checked restore_seconds=$restored writes=$writes longest_write_gap_ms=$gap"
