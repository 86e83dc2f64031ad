# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A three-member cluster of Debian's etcd, the baseline for key creation. Source it after bench/lib.sh.

# etcd runs with its defaults, except for its location: each put is synced to the write-ahead log of a majority with
# fdatasync before it is acknowledged.
etcd_up() {
    local i cluster=""
    etcd_pids=()
    for i in 0 1 2; do cluster+="e$i=http://127.0.0.1:$((BASE + 80 + i)),"; done
    for i in 0 1 2; do
        etcd --name "e$i" --data-dir "$DIR/etcd$i" --listen-client-urls "http://127.0.0.1:$((BASE + 90 + i))" \
            --advertise-client-urls "http://127.0.0.1:$((BASE + 90 + i))" --listen-peer-urls "http://127.0.0.1:$((BASE + 80 + i))" \
            --initial-advertise-peer-urls "http://127.0.0.1:$((BASE + 80 + i))" --initial-cluster "${cluster%,}" >"$DIR/etcd$i.log" 2>&1 &
        bench_pids+=($!) etcd_pids+=($!)
    done
    wait_for 20 "etcd" etcd_leader
}
etcd_status() { curl -sf -d '{}' "http://127.0.0.1:$1/v3/maintenance/status"; }
etcd_leader() { # the leader's client port
    local i s
    for i in 0 1 2; do
        s=$(etcd_status $((BASE + 90 + i))) || continue
        python3 -c 'import json, sys; s = json.load(sys.stdin); sys.exit(s.get("leader", "0") == "0" or s["leader"] != s["header"]["member_id"])' <<<"$s" &&
            echo $((BASE + 90 + i)) && return 0
    done
    return 1
}
etcd_down() {
    local pid others=()
    kill -KILL "${etcd_pids[@]}" # on SIGTERM, the leader would wait to hand over
    wait "${etcd_pids[@]}" 2>/dev/null || true
    for pid in "${bench_pids[@]}"; do [[ " ${etcd_pids[*]} " == *" $pid "* ]] || others+=("$pid"); done
    bench_pids=("${others[@]}")
    rm -rf "$DIR"/etcd[012]
}

# etcd_puts NOTES all|leader: prints a "figure" line. NOTES holds the stderr of create_p256, which gives the size.
etcd_puts() {
    local ports=($((BASE + 90)) $((BASE + 91)) $((BASE + 92)))
    [ "$2" = all ] || ports=("$(etcd_leader)")
    "$BUILD/ringkeep-bench-peers" etcd "$SECONDS_EACH" "$DEPTH" "$(created_size "$1")" "$(IFS=,; echo "${etcd_pids[*]}")" "${ports[@]}" ||
        fail "etcd was not measured"
}
created_size() { sed -n 's/^create_p256: .* \([0-9]*\) bytes of blobs.*/\1/p' "$1"; }
