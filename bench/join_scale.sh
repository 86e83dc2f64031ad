#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make join-scale OBJECTS=896000`: a fourth member joins a cluster with that many objects while keys are being
# created. The objects are loaded into the three stores offline beforehand (tests/standalone/store_filler.c), and the
# fourth member fetches them over the network. Then its store is truncated, and it repairs itself. The last line gives
# the bytes, the seconds and the daemon's memory of the join and of the repair, the keys created meanwhile, and the
# longest pause in key creation.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
OBJECTS=${OBJECTS:-896000}
THREADS=${THREADS:-4}
[[ $OBJECTS =~ ^[0-9]+$ ]] && [ "$OBJECTS" -le 1000000 ] || fail "OBJECTS is a number up to 1000000 (the bound of one keyring), not '$OBJECTS'"
need=$((OBJECTS * 4096)) # disk space for four stores and the sender's copy
have=$(df --output=avail -B1 "${TMPDIR:-/tmp}" | tail -n 1)
[ "$have" -gt $((need + 536870912)) ] || fail "$OBJECTS objects want $((need >> 20)) MiB in ${TMPDIR:-/tmp}"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

# Take snapshots early, so that the new member needs a state transfer instead of replaying the log.
for i in 1 2 3 4; do write_conf "m$i" "$i" "$(printf 'snapshot_threshold = 1000\nsnapshot_trailing = 1000\n%s' "${RATE:+transfer_rate = $RATE}")"; done
mv "$DIR/m4" "$DIR/later"
echo "1. a cluster of three"
cluster_up
(umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$DIR/secrets/bulk.pin")
admin m1 keyring create bulk --co-pin-file "$DIR/secrets/co.pin" --password-pin-file "$DIR/secrets/bulk.pin" >/dev/null
equal() { [ "$(for m in m1 m2 m3; do member_field "$m" digest; done | sort -u | wc -l)" -eq 1 ]; }
wait_for 20 "equal digests" equal

echo "2. $OBJECTS objects into each store"
began=$(date +%s)
fill_members bulk "$OBJECTS" || fail "the stores could not be filled"
for m in m1 m2 m3; do wait_for 60 "the admin socket of $m" admin "$m" --json status; done
admin m1 cluster unseal --co-pin-file "$DIR/secrets/co.pin" >/dev/null
for m in m1 m2 m3; do wait_for 60 "$m to be authorized" member_is "$m" authorized; done
wait_for 20 "equal digests" equal
bytes=$(stat -c %s "$DIR/m1/store/$(cat "$DIR/m1/store/CURRENT")/data.mdb")
echo "   $((bytes >> 20)) MiB a store, $(($(date +%s) - began)) s"

echo "3. keys are made by $THREADS threads; m4 joins"
writes_began=$(date +%s.%N)
"$BUILD/tests/standalone/key_generator" "$RINGKEEP_CONF" demo "$DIR/secrets/demo.pin" 3600 "$THREADS" > >(watch_writes "$DIR/writes" 2>"$DIR/errors") &
maker=$!
bench_pids+=("$maker")
log_compacted() { [ "$(member_field "$(leader)" snapshot)" -gt 2000 ]; }
wait_for 120 "the log to be cut" log_compacted
mv "$DIR/later" "$DIR/m4"
joined=$(date +%s.%N)
begin_join m4 >"$DIR/join.log" 2>&1 || cat "$DIR/join.log"
serves() { member_is m4 authorized && [ "$(member_field m4 fetches)" -ge 1 ] && [ "$(member_field m4 fetching)" = no ]; }
caught_up() { # succeeds once m4 has reached the leader's recent commit index
    local want
    want=$(member_field "$(leader)" committed) && [ "$(member_field m4 visible)" -ge "$want" ]
}
wait_for 900 "m4 to have the state" serves
wait_for 300 "m4 to catch up" caught_up
since() { awk -v a="$1" -v b="$(date +%s.%N)" 'BEGIN { printf "%.1f", b - a }'; }
peak_mib() { awk '/^VmHWM/ { printf "%.0f", $2 / 1024 }' "/proc/$(daemon_pid m4)/status"; }
took=$(since "$joined") join_mib=$(peak_mib)

echo "4. m4's store is truncated, and m4 repairs itself"
end_member m4
truncate -s $((bytes / 2)) "$DIR/m4/store/$(cat "$DIR/m4/store/CURRENT")/data.mdb"
restarted=$(date +%s.%N)
run_member m4
wait_for 900 "m4 to have the state again" serves
wait_for 300 "m4 to catch up again" caught_up
repair_took=$(since "$restarted") repair_mib=$(peak_mib)
sleep 3
kill -0 "$maker" 2>/dev/null || fail "the maker of keys ended: $(tail -n 1 "$DIR/errors")"
kill -TERM "$maker"
wait "$maker" 2>/dev/null || true
counted() { [ -s "$DIR/writes" ]; }
wait_for 5 "the count" counted
seconds=$(awk -v a="$writes_began" -v b="$(date +%s.%N)" 'BEGIN { printf "%.0f", b - a }')
[ ! -s "$DIR/errors" ] || { tail -n 3 "$DIR/errors" >&2; fail "a creation saw an error"; }
read -r writes gap _ <"$DIR/writes"
agree() { [ "$(for m in m1 m2 m3 m4; do printf '%s %s\n' "$(member_field "$m" applied)" "$(member_field "$m" digest)"; done | sort -u | wc -l)" -eq 1 ]; }
wait_for 30 "equal digests of all four" agree
grep -h 'transfer to m4' "$DIR"/m*/log/*.log | tail -n 1 | sed 's/.*info ringkeepd */   /'
echo "join-scale objects=$OBJECTS store_bytes=$bytes join_seconds=$took join_mib=$join_mib repair_seconds=$repair_took repair_mib=$repair_mib writes=$writes in_seconds=$seconds longest_write_gap_ms=$gap"
