# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# write_figures measures key creation on the running cluster: its rate beside etcd's puts, and its longest pause in a
# run during which every member takes a snapshot. Source it after bench/lib.sh. It needs ringkeep-bench-peers.
# shellcheck source=bench/etcd.sh
. "$(dirname "${BASH_SOURCE[0]}")/etcd.sh"

# How many members wrote a snapshot between two times, in seconds since the epoch.
snapshots_between() {
    find "$DIR"/m*/ -name 'snapshot-*.meta' -newermt "@$1" ! -newermt "@$2" -printf '%h\n' | sort -u | wc -l
}

# Lengthens the key creation run until every member snapshots during it, and prints its "figure" line. Snapshots in the
# warm-up, the checks or the last 0.3 s do not count, because their pause might go unmeasured.
creation_with_snapshots() {
    local seconds figure from to
    for seconds in "$SECONDS_EACH" 6 20 60; do
        figure=$(BENCH_TIMES=1 "$BUILD/ringkeep-bench" create_p256 "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$seconds" \
            "$DEPTH" "$SPREAD" "$(daemon_pids)" "$(core_pids)" 2>"$DIR/created") || fail "key creation was not measured: $(cat "$DIR/created")"
        read -r from to < <(awk -v s="$seconds" '/measured until/ { printf "%.3f %.3f\n", $NF - s, $NF - 0.3 }' "$DIR/created")
        if [ "$(snapshots_between "$from" "$to")" -eq "$(members | wc -l)" ]; then
            echo "$figure"
            return
        fi
    done
    fail "a member took no snapshot in $seconds s of key creation"
}

# The baseline is the faster of etcd's two figures. The pause is the longest of the whole run, whatever its cause.
write_figures() {
    local ours all leader rate pause_ms
    ours=$(creation_with_snapshots)
    etcd_up
    all=$(etcd_puts "$DIR/created" all)
    leader=$(etcd_puts "$DIR/created" leader)
    etcd_down
    read -r rate pause_ms < <(printf '%s\n' "$all" "$leader" | sort -k3,3gr | awk 'NR == 1 { print $3, $10 }')
    line create_p256_etcd "$rate" 0 "$ours"
    awk -v members="$(members | wc -l)" -v etcd="$pause_ms" '{
        printf "bench snapshot_pause longest_pause_ms=%d members_with_snapshot=%d etcd_pause_ms=%d\n", $10, members, etcd }' <<<"$ours"
}
