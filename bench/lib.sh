# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for bench/*.sh: starts a private cluster, and stops it however the script exits.
here=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
BUILD=${BUILD:-$here/build/dev}
case $BUILD in /*) ;; *) BUILD=$here/$BUILD ;; esac
DIR=$(mktemp -d "${TMPDIR:-/tmp}/ringkeep-bench.XXXXXX")
BASE=${BASE:-$((10000 + (RANDOM % 200) * 100))} # below the ephemeral port range
SECONDS_EACH=${SECONDS_EACH:-4} SPEED_SECONDS=${SPEED_SECONDS:-2}
DEPTH=${DEPTH:-64} # calls in flight
SPREAD=${SPREAD:-0} # number of members to spread calls over; 0 means all
export BUILD DIR BASE
# shellcheck source=deploy/lib.sh
. "$here/deploy/lib.sh"
# shellcheck source=bench/base.sh
. "$here/bench/base.sh"

bench_pids=() # background processes to stop at exit
bench_undo=true # a command that removes, at exit, what the script has created outside DIR
stop_started() {
    kill -TERM "${bench_pids[@]}" 2>/dev/null || true
    wait "${bench_pids[@]}" 2>/dev/null || true
    bench_pids=()
}
# Prints which of the members' processes have ended, and the last errors, because the logs are removed with DIR.
explain_failure() {
    (cd "$DIR" && grep -sHE '^[0-9]+ (death of|died by signal|exited) ' m*/log/run.log | tail -n 10) || true
    last_errors || true
}
bench_end() {
    local code=$?
    trap - EXIT
    trap '' INT TERM # a second signal must not leave the cluster running
    [ "$code" -eq 0 ] || explain_failure >&2
    for pid in "${bench_pids[@]}"; do kill -TERM "$pid" 2>/dev/null || true; done
    "$bench_undo" || code=1
    "$here/deploy/down.sh" >/dev/null 2>&1 || true
    rm -rf "$DIR"
    exit "$code"
}
trap bench_end EXIT
trap 'exit 130' INT TERM

cluster_up() { # has three members, unless CLUSTER_SIZE is set
    MEMBERS=${CLUSTER_SIZE:-3} WORKERS=${WORKERS:-1} "$here/deploy/up.sh" >"$DIR.log" 2>&1 || { cat "$DIR.log" >&2; rm -f "$DIR.log"; fail "the cluster did not come up"; }
    rm -f "$DIR.log"
}

add_application() { # NAME [OPTION...]: its directory is $DIR/NAME
    admin m1 app add "$@" --out "$DIR/$1" --officer-file "$DIR/$1.officer.pin" --po-pin-file "$DIR/secrets/po.pin" \
        --co-pin-file "$DIR/secrets/co.pin" </dev/null >"$DIR/add.out" 2>&1 || fail "$(tail -n 3 "$DIR/add.out")"
}

# The pids of the members' daemons, and of their key managers and workers: "1,2,3".
daemon_pids() { for m in $(members); do daemon_pid "$m"; done | paste -sd, -; }
core_pids() {
    local run parents
    for m in $(members); do
        run=$(member_pid "$m")
        parents=$(pgrep -P "$run" -d, -x ringkeep-hsm)
        printf '%s\n' "${parents//,/$'\n'}"
        pgrep -P "$parents" -x ringkeep-hsm || true
    done | paste -sd, -
}

mean() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.1f", (a + b) / 2 }'; }
# line NAME BASE BASE_CPU_US FIGURE_LINE: prints one result. `ratio` is its rate over the baseline's rate from the
# same run. `cpu_ratio` compares CPU time per operation, which other load affects less.
line() {
    awk -v name="$1" -v base="$2" -v cpu="$3" '{
        printf "bench %s ratio=%.3f ops=%.0f p50_us=%d p99_us=%d errors=%d cpu_client_us=%s cpu_daemon_us=%s cpu_core_us=%s", name, $3 / base, $3, $4, $5, $6, $7, $8, $9
        if (cpu > 0) printf " cpu_ratio=%.3f base_cpu_us=%s", cpu / ($7 + $8 + $9), cpu
        printf " base=%.0f\n", base }' <<<"$4"
}
# medians: reads lines "bench NAME FIELD=NUMBER...", one for each round, and prints each NAME once, with the median of
# each field. Of an even number of rounds, it takes the lower middle value.
medians() {
    awk '!rounds[$2]++ { names[++count] = $2; fields[$2] = NF }
        { for (f = 3; f <= NF; f++) {
            for (r = rounds[$2]; r > 1 && number(sorted[$2, f, r - 1]) > number($f); r--) sorted[$2, f, r] = sorted[$2, f, r - 1]
            sorted[$2, f, r] = $f } }
        function number(field) { return substr(field, index(field, "=") + 1) + 0 }
        END { for (i = 1; i <= count; i++) {
            name = names[i]; out = "bench " name
            for (f = 3; f <= fields[name]; f++) out = out " " sorted[name, f, int((rounds[name] + 1) / 2)]
            print out } }'
}

# load WORK: runs the load generator and prints its "figure" line. KEYS_IN_USE replaces the workload's number of keys.
load() {
    "$BUILD/ringkeep-bench" "$1" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" "$DEPTH" "$SPREAD" "$(daemon_pids)" "$(core_pids)" "${KEYS_IN_USE:-0}" || fail "$1 was not measured"
}
# figure WORK [SUFFIX]: measures one workload and prints its result.
figure() { # the baseline runs before and after, because the machine's load may vary
    local before after out
    before=$(base_of "$1")
    out=$(load "$1")
    after=$(base_of "$1")
    line "$1${2:-}" "$(mean "$before" "$after")" "$(base_cpu_of "$1")" "$out"
}

# p11_loop THREADS [SUFFIX]: measures P-256 signatures through Ringkeep's PKCS#11 module over TLS, then through
# in-process SoftHSM, and prints the ratio.
softhsm=/usr/lib/softhsm/libsofthsm2.so
soft_setup() { # creates the token "peer" in $DIR/softhsm, with SOFT_SUFFIX after that name
    local home=$DIR/softhsm${SOFT_SUFFIX:-}
    [ ! -d "$home" ] || return 0
    mkdir -p "$home/tokens"
    printf 'directories.tokendir = %s/tokens\nlog.level = ERROR\n' "$home" >"$home/softhsm2.conf"
    SOFTHSM2_CONF=$home/softhsm2.conf softhsm2-util --init-token --free --label peer --so-pin so-pin-of-peer --pin user-pin-of-peer >/dev/null
    echo user-pin-of-peer >"$home/pin"
}
p11_loop() {
    local ours theirs
    soft_setup
    ours=$(RINGKEEP_CONF=$DIR/client/ringkeep.conf "$BUILD/ringkeep-bench-p11" "$BUILD/libringkeep-pkcs11.so" demo "$DIR/secrets/demo.pin" "$1" "$SECONDS_EACH") || fail "the loop with $1 threads was not measured"
    theirs=$(SOFTHSM2_CONF=$DIR/softhsm/softhsm2.conf "$BUILD/ringkeep-bench-p11" "$softhsm" peer "$DIR/softhsm/pin" "$1" "$SECONDS_EACH") || fail "SoftHSM was not measured"
    awk -v n="$1${2:-}" '{ printf "bench p11_p256_sign_%s ratio=%.3f ops=%d p50_us=%d p99_us=%d errors=0 softhsm_ops=%d softhsm_p50_us=%d\n", n, $1 / $4, $1, $2, $3, $4, $5 }' <<<"$ours $theirs"
}
