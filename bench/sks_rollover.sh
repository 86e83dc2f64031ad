#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-sks [OBJECTS=896000]`: creates the objects on three members, then replaces the SMK twice. The first
# rollover runs on an idle cluster, and is compared with the creation time. During the second, one client signs at full
# speed and another writes. It yields to them, so only BUSY_SECONDS of it are measured. lowest_ratio also covers the
# phases before resealing, in runs of 5 s.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
OBJECTS=${OBJECTS:-896000}
[[ $OBJECTS =~ ^[0-9]+$ ]] && [ "$OBJECTS" -ge 2 ] && [ "$OBJECTS" -le 950000 ] || fail "OBJECTS is a number from 2 to 950000, not '$OBJECTS'"
keyring=("$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin")
po=(--po-pin-file "$DIR/secrets/po.pin")
rollover() { admin m1 smk rollover "$@"; }
since() { awk -v a="$1" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.1f", b - a }'; }
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.3f", a / b }'; }
signs() { "$BUILD/ringkeep-bench" p256_sign "${keyring[@]}" "$SECONDS_EACH" "$DEPTH" "$SPREAD" "$(daemon_pids)" "$(core_pids)"; }
is_ready() { rollover status | grep 'ready to end'; }
is_done() { [[ $(rollover status --json) == *'"keyrings_waiting": 0'* ]]; }
memory() { for pid in $daemons; do awk -v pid="$pid" '/^RssAnon/ { print pid, $2 }' "/proc/$pid/status"; done >>"$DIR/memory"; }
begin() {
    began=$EPOCHREALTIME deadline=$((SECONDS + 3600))
    rollover start "${po[@]}" --co-pin-file "$DIR/secrets/co.pin" >/dev/null
}
in_progress() {
    [ "$SECONDS" -lt "$deadline" ] || fail "the rollover has not finished in an hour"
    memory
    ! is_done
}

cluster_up
daemons=$(daemon_pids | tr , ' ') began=$EPOCHREALTIME
"$BUILD/tests/standalone/index_client" "${keyring[@]}" fill $((OBJECTS / 2))
create_s=$(since "$began")
sleep 2
memory

begin
wait_for 120 "the records" is_ready
"$BUILD/tests/standalone/index_client" "${keyring[@]}" sign label-of-key-0
while in_progress; do sleep 0.5; done
rollover end "${po[@]}" >/dev/null
took_s=$(since "$began")
echo "bench smk_rollover_time ratio=$(ratio "$took_s" "$create_s") objects=$OBJECTS seconds=$took_s create_seconds=$create_s"

"$BUILD/tests/standalone/key_generator" "${keyring[@]}" 3600 1 "$DIR/enough" 100 >"$DIR/writes" &
bench_pids+=($!)
SECONDS_EACH=${BUSY_SECONDS:-20}
left() { rollover status | awk '$1 == "objects_left" { left = $2 } END { print left + 0 }'; }
base=$(signs | awk '{ print $3 }')
begin
until is_ready >/dev/null; do in_progress || break; SECONDS_EACH=5 signs; done >"$DIR/signs"
# Resealing runs at full speed while the load generator creates its keys, so only the samples after that count.
signs >>"$DIR/signs" &
while kill -0 $! 2>/dev/null; do echo "$EPOCHREALTIME $(left)" && sleep 1; done >"$DIR/left"
wait $!
read -r before after resealing_s < <(tac "$DIR/left" | awk -v span=$((SECONDS_EACH - 1)) '
    NR == 1 { end = $1; after = $2 } end - $1 <= span { before = $2; seconds = end - $1 } END { print before, after, seconds }')
read -r rate lowest errors < <(awk 'NR == 1 || $3 < low { low = $3 } { errors += $6; last = $3 } END { print last, low, errors }' "$DIR/signs")
memory
[ "$after" -gt 0 ] && [ "$after" -lt "$before" ] || fail "resealing did not last as long as the signing ($before, then $after left): raise OBJECTS"
touch "$DIR/enough"
wait "${bench_pids[-1]}" || fail "a write failed: $(grep -m 1 error "$DIR/writes")"
pause_ms=$(awk '$1 == "acked" { if (last && $3 - last > peak) peak = $3 - last; last = $3 } END { print peak - 100 }' "$DIR/writes")
growth=$(awk '!($1 in idle) { idle[$1] = $2 } $2 - idle[$1] > peak { peak = $2 - idle[$1] } END { printf "%.0f", peak / 1024 }' "$DIR/memory")
echo "bench smk_rollover_signing ratio=$(ratio "$rate" "$base") lowest_ratio=$(ratio "$lowest" "$base") ops=$rate errors=$errors seconds=$SECONDS_EACH resealed=$((before - after))"
echo "bench smk_rollover_rate objects_per_second=$(ratio $((before - after)) "$resealing_s")"
echo "bench smk_rollover_writes longest_pause_ms=$pause_ms"
echo "bench smk_rollover_memory daemon_growth_mib=$growth"
