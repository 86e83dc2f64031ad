#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-module`: compares P-256 signatures of 100 bytes through examples/modules/ascii.c with plain ones, and
# measures a client's slowdown while another runs a looping module. Variables: those of bench/lib.sh, and ROUNDS.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
ROUNDS=${ROUNDS:-3}
cd "$DIR"
echo "starting three members"
cluster_up
{ build_modules ascii probe && set_policy_50 1 && install_module ascii && install_module probe && add_client other &&
    user key create demo --label plain; } >/dev/null || fail "the modules were not loaded"
# A member starts a module's process at the first call that it receives.
runs_everywhere() { drive ascii ascii a 1 "$DEPTH" && for m in $(members); do module_pids "$m" || return 1; done; }
wait_for 30 "every member runs the module" runs_everywhere
echo "machine: $(machine); $(date -u +%F); $SECONDS_EACH s each, $ROUNDS rounds"
cores=$({ core_pids && for m in $(members); do module_pids "$m"; done; } | paste -sd,)

measure() { # NAME KEY MODULE [CORE_PIDS]: records rate, p99, and CPU time of client, daemons, cores and in total
    drive "$2" "$3" s "$SECONDS_EACH" "$DEPTH" "$(daemon_pids)" "${4:-}" |
        awk -v name="$1" '{ print name, $3, $5, $7, $8, $9, $7 + $8 + $9 } $6 > 0 { exit 1 }' | tee -a rates >&2 || fail "$1 had errors"
}
beside() { # NAME KEY MODULE LETTER: measures while a second client runs this load
    AS=other drive "$2" "$3" "$4" 600 "$DEPTH" >/dev/null 2>&1 &
    local shell=$!
    nap 1
    bench_pids=("$(pgrep -P "$shell" || echo "$shell")")
    measure "plain_$1" plain -
    measure "probe_$1" probe probe
    kill "${bench_pids[@]}"
    wait "$shell" || true
    bench_pids=()
}
median() { awk -v n="$1" -v c="$2" '$1 == n { print $c }' rates | sort -g | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
ratio() { awk -v a="$(median "$1" "${3:-2}")" -v b="$(median "$2" "${3:-2}")" 'BEGIN { printf "%.3f", a / b }'; }

for _ in $(seq "$ROUNDS"); do
    measure plain plain - "$cores"
    measure ascii ascii ascii "$cores"
done
measure probe probe probe
beside signer plain - s
beside loop probe probe l
echo "bench module_p256_sign ratio=$(ratio ascii plain) ops=$(median ascii 2) base=$(median plain 2) cpu_ratio=$(ratio plain ascii 7)"
for work in plain probe; do
    echo "bench module_loop_beside_$work ratio=$(ratio "${work}_loop" "$work") p99_us=$(median "${work}_loop" 3)" \
        "beside_a_signer=$(ratio "${work}_signer" "$work")"
done
