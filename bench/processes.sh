#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures P-256 signatures by PKCS#11 processes with one thread each, as nginx or PostgreSQL make them, beside as many
# processes with SoftHSM. Part of `make bench-servers`; it starts a cluster of its own.
#
#   bench/processes.sh [BUILD_DIRECTORY]
#
# `ratio` is the rate over SoftHSM's, and `one_process_ratio` over that of one process, both from the same round. The CPU
# time and the voluntary and involuntary context switches are per signature. Each field is the median of ROUNDS (3).
#
# The argument selects another build of the module and the members, such as a release's; the load generator is always
# that of BUILD. PROCESSES ("4 16") lists the counts to measure besides 1. SYSCALLS=yes adds a pass that counts the system
# calls per signature, which needs perf and the right to use the kernel's tracepoints.
generator=$(cd "$(dirname "$0")/.." && realpath "${BUILD:-build/dev}")/ringkeep-bench-p11
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
[ -x "$generator" ] || fail "$generator is missing; run make bench-build"
ROUNDS=${ROUNDS:-3} counts=$(xargs -n 1 <<<"1 ${PROCESSES:-4 16}" | sort -nu)
! grep -qvx '[1-9][0-9]*' <<<"$counts" || fail "PROCESSES is a list of positive numbers, not '$PROCESSES'"

with_ringkeep() { # time|syscalls COUNT
    RINGKEEP_CONF=$DIR/client/ringkeep.conf "$here/bench/processes.py" "$1" "$2" "$SECONDS_EACH" "$(daemon_pids)" "$(core_pids)" \
        "$generator" "$BUILD/libringkeep-pkcs11.so" demo "$DIR/secrets/demo.pin" together || fail "$2 processes were not measured"
}
with_softhsm() { # COUNT; each process has a token of its own, because some fail if they share one
    "$here/bench/processes.py" time "$1" "$SECONDS_EACH" '' '' env "SOFTHSM2_CONF=$DIR/softhsm{}/softhsm2.conf" \
        "$generator" "$softhsm" peer "$DIR/softhsm{}/pin" together || fail "SoftHSM was not measured"
}
round() {
    local count ours theirs rate one base p50 p99 cpu
    for count in $counts; do
        ours=$(with_ringkeep time "$count")
        theirs=$(with_softhsm "$count")
        read -r _ _ rate _ <<<"$ours"
        read -r _ _ base p50 p99 _ cpu _ <<<"$theirs"
        [ "$count" != 1 ] || one=$rate
        echo "$(line "p11_processes_$count" "$base" "$cpu" "${ours%$'\n'*}") base_p50_us=$p50 base_p99_us=$p99" \
            "one_process_ratio=$(awk -v a="$rate" -v b="$one" 'BEGIN { printf "%.3f", a / b }') ${ours#*$'\n'}"
    done
}

cluster_up
for number in $(seq "${counts##*$'\n'}"); do SOFT_SUFFIX=$number soft_setup; done
echo "machine: $(machine); $(date -u +%F); $SECONDS_EACH s each, $ROUNDS rounds"
for _ in $(seq "$ROUNDS"); do round; done >"$DIR/rounds"
medians <"$DIR/rounds"

[ "${SYSCALLS:-}" = yes ] || exit 0
command -v perf >/dev/null || { echo "skip p11_syscalls: perf is not installed"; exit 0; }
for count in $counts; do
    calls=$(with_ringkeep syscalls "$count")
    echo "bench p11_syscalls_$count $calls"
done
