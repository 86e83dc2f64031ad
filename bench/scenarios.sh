# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # $here is set by bench/lib.sh
# Figures of bench/quick.sh that need more than one load generator: other processes, another client, a new process or
# another release. Each function uses the running cluster of bench/lib.sh.

# busy_figure LOOPS: the PKCS#11 loop of one thread while other processes occupy the processors.
busy_figure() {
    for _ in $(seq "$1"); do
        timeout $((2 * SECONDS_EACH + 60)) sh -c 'while :; do :; done' &
        bench_pids+=($!)
    done
    p11_loop 1 "_beside_$1_loops"
    stop_started
}

# A combined request for one key unseals it once, and one for many keys unseals a key for each input.
keys_figure() {
    local work
    for work in p256_sign p256_verify rsa2048_sign aes_gcm_1k; do KEYS_IN_USE=1 figure "$work" _one_key; done
    KEYS_IN_USE=1 DEPTH=256 figure p256_sign _one_key_256_in_flight
    KEYS_IN_USE=1000 figure p256_sign _1000_keys
}

# Replaces the cluster with a new one of one member, so that other members' work does not blur a figure.
single_member_up() {
    [ "$(members | wc -l)" -gt 1 ] || return 0
    "$here/deploy/down.sh" >/dev/null
    find "$DIR" -mindepth 1 -delete
    CLUSTER_SIZE=1 cluster_up
}

# Prints the CPU time that each busy thread of one member spends on an operation. The thread with the most limits the
# member on a large machine, unless it is a worker, of which there can be more.
threads_figure() {
    local work
    single_member_up
    for work in p256_sign aes_gcm_1k rsa2048_sign create_p256; do
        load "$work" | "$here/bench/thread_times.py" "$(daemon_pids)"
    done
    for work in p256_sign aes_gcm_1k; do
        KEYS_IN_USE=1 load "$work" | sed "s/ $work / ${work}_one_key /" | "$here/bench/thread_times.py" "$(daemon_pids)"
    done
}

# Measures a client with 8 P-256 calls in flight, first alone and then against one with 540 RSA-2048 calls.
fairness_figure() {
    local alone beside
    single_member_up
    admin m1 client register greedy --out "$DIR/greedy" --po-pin-file "$DIR/secrets/po.pin" >"$DIR/greedy.out" 2>&1 || fail "$(cat "$DIR/greedy.out")"
    admin m1 keyring assign demo greedy --po-pin-file "$DIR/secrets/po.pin" >/dev/null
    alone=$(DEPTH=8 load p256_sign)
    # The RSA client generates its keys first, then runs until after the measurement.
    "$BUILD/ringkeep-bench" rsa2048_sign "$DIR/greedy/ringkeep.conf" demo "$DIR/secrets/demo.pin" $((SECONDS_EACH + 10)) 540 0 $$ $$ >"$DIR/greedy.out" &
    bench_pids+=($!)
    sleep 4
    beside=$(DEPTH=8 load p256_sign)
    kill -0 $! || fail "the RSA client ended before the measurement did"
    wait $! || fail "the RSA client failed"
    bench_pids=()
    awk -v alone="$(cut -d' ' -f3 <<<"$alone")" -v other="$(cut -d' ' -f3 "$DIR/greedy.out")" '{
        printf "bench p256_beside_rsa ratio=%.3f ops=%.0f p50_us=%d p99_us=%d errors=%d base=%.0f rsa_ops=%.0f\n", $3 / alone, $3, $4, $5, $6, alone, other }' <<<"$beside"
}

# Times a new process that logs in and signs once, compared with the password hash alone.
login_figure() {
    local user=("$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" --pin-file "$DIR/secrets/demo.pin")
    "${user[@]}" key create demo --type ec:P-256 --label once --if-absent >/dev/null
    "$here/bench/first_signature.py" "${user[@]}" sign demo once --in "$here/VERSION" --out "$DIR/once.sig"
}

# Compares rate and CPU time with those of the last release, which runs its own benchmark on its own cluster.
release_figure() {
    local theirs tree work rate cpu
    # shellcheck source=tests/lib/release_build.sh
    . "$here/tests/lib/release_build.sh"
    tree=$(release_tree "$LAST_RELEASE") || { echo "skip release: this checkout lacks commit $LAST_RELEASE"; return; }
    "$tree/deploy/install.sh" build >&2
    release_build "$LAST_RELEASE" programs build/dev/ringkeep-bench >/dev/null
    for work in p256_sign aes_gcm_1k; do
        theirs=$(BUILD=build/dev BIN='' BASE=$((BASE + 100)) SECONDS_EACH=$SECONDS_EACH SPEED_SECONDS=1 FIGURES=$work SCENARIOS='' P11_THREADS='' "$tree/bench/quick.sh")
        read -r rate cpu < <(awk -F '[ =]' '$1 == "bench" { print $6, $14 + $16 + $18 }' <<<"$theirs")
        line "${work}_release" "$rate" "$cpu" "$(load "$work")"
    done
}

# Measures signatures as on a processor without AVX-512 IFMA. Leaves multi-buffer batches turned off.
unbatched_figure() {
    "$here/deploy/down.sh" >/dev/null
    CORE_MULTIBUF=no cluster_up
    [ "$(member_field m1 lanes)" = 1 ] || fail "the cores still use multi-buffer batches"
    figure p256_sign _unbatched
    figure rsa2048_sign _unbatched
}
