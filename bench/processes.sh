#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures P-256 signatures by PKCS#11 processes with one thread each, as nginx or PostgreSQL make them, beside as many
# processes with SoftHSM. Part of `make bench-servers`; it starts a cluster of its own.
#
# The rows are p11_processes without `ringkeep agent`, p11_agent with it, and p11_kit_server for SoftHSM behind `p11-kit server`.
# A row p11_agent also has its rate over those of the other two, and the members' CPU time per signature over that without it.
#
#   bench/processes.sh [BUILD_DIRECTORY]
#
# `ratio` is the rate over SoftHSM's, and `one_process_ratio` over that of one process, both from the same round. The CPU
# time and the voluntary and involuntary context switches are per signature. Each field is the median of ROUNDS (3).
#
# The argument selects another build of the module and the members, such as a release's; the load generator is always
# that of BUILD. PROCESSES ("4 16 64") lists the counts to measure besides 1. SYSCALLS=yes adds a pass that counts the system
# calls per signature, which needs perf and the right to use the kernel's tracepoints.
generator=$(cd "$(dirname "$0")/.." && realpath "${BUILD:-build/dev}")/ringkeep-bench-p11
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
[ -x "$generator" ] || fail "$generator is missing; run make bench-build"
ROUNDS=${ROUNDS:-3} counts=$(xargs -n 1 <<<"1 ${PROCESSES:-4 16 64}" | sort -nu)
! grep -qvx '[1-9][0-9]*' <<<"$counts" || fail "PROCESSES is a list of positive numbers, not '$PROCESSES'"

with_ringkeep() { # time|syscalls COUNT [AGENT_PID]
    RINGKEEP_CONF=$DIR/client/${3:+with-agent-}ringkeep.conf "$here/bench/processes.py" "$1" "$2" "$SECONDS_EACH" "$(daemon_pids)" \
        "$(core_pids)" "${3:-}" "$generator" "$BUILD/libringkeep-pkcs11.so" demo "$DIR/secrets/demo.pin" together ||
        fail "$2 processes were not measured"
}
with_peer() { # COUNT VARIABLE=VALUE MODULE; each process has a token of its own, because some fail if they share one
    "$here/bench/processes.py" time "$1" "$SECONDS_EACH" '' '' '' env "$2" "$generator" "$3" peer "$DIR/softhsm{}/pin" together ||
        fail "$3 was not measured"
}
start_agent() { # sets `agent`, unless the build has none
    "$BUILD/ringkeep" help agent >/dev/null 2>&1 || { echo "skip p11_agent: this build has no agent"; return; }
    sed '/^\[client\]/a agent = yes' "$DIR/client/ringkeep.conf" >"$DIR/client/with-agent-ringkeep.conf"
    nice -n "$(sed -n 's/^Nice=//p' "$here/deploy/package/ringkeep-agent@.service.in")" "$BUILD/ringkeep" agent --config "$DIR/client/with-agent-ringkeep.conf" \
        >"$DIR/agent.log" 2>&1 &
    agent=$!
    bench_pids+=("$agent")
    wait_for 10 "the agent" grep -q listens "$DIR/agent.log"
}
start_p11_kit() { # NUMBER: serves that token
    SOFTHSM2_CONF=$DIR/softhsm$1/softhsm2.conf p11-kit server -f -n "$DIR/softhsm$1/socket" --provider "$softhsm" pkcs11:token=peer >/dev/null &
    bench_pids+=($!)
    wait_for 10 "p11-kit's server" test -S "$DIR/softhsm$1/socket"
}
over() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.3f", a / b }'; }
members_us() { awk 'NR == 1 { print $8 + $9 }' <<<"$1"; }
round() {
    local count ours theirs rate one base p50 p99 cpu remote carried carried_rate agent_us
    for count in $counts; do
        ours=$(with_ringkeep time "$count")
        [ -z "$agent" ] || carried=$(with_ringkeep time "$count" "$agent")
        theirs=$(with_peer "$count" "SOFTHSM2_CONF=$DIR/softhsm{}/softhsm2.conf" "$softhsm")
        read -r _ _ rate _ <<<"$ours"
        read -r _ _ base p50 p99 _ cpu _ <<<"$theirs"
        [ "$count" != 1 ] || one=$rate
        echo "$(line "p11_processes_$count" "$base" "$cpu" "${ours%$'\n'*}") base_p50_us=$p50 base_p99_us=$p99" \
            "one_process_ratio=$(over "$rate" "$one") ${ours#*$'\n'}"
        theirs=$(with_peer "$count" "P11_KIT_SERVER_ADDRESS=unix:path=$DIR/softhsm{}/socket" "$p11_kit_client")
        read -r _ _ remote p50 p99 _ <<<"$theirs"
        echo "bench p11_kit_server_$count ratio=$(over "$remote" "$base") ops=${remote%.*} p50_us=$p50 p99_us=$p99"
        [ -n "$agent" ] || continue
        read -r _ _ carried_rate _ _ _ _ _ _ agent_us <<<"$carried"
        echo "$(line "p11_agent_$count" "$base" 0 "${carried%$'\n'*}") cpu_agent_us=$agent_us direct_ratio=$(over "$carried_rate" "$rate")" \
            "p11_kit_ratio=$(over "$carried_rate" "$remote") members_cpu_ratio=$(over "$(members_us "$carried")" "$(members_us "$ours")")" \
            "${carried#*$'\n'}"
    done
}

p11_kit_client=$(pkg-config --variable=p11_module_path p11-kit-1)/p11-kit-client.so agent=
[ -e "$p11_kit_client" ] || fail "$p11_kit_client is missing; run deploy/install.sh bench"
cluster_up
start_agent
for number in $(seq "${counts##*$'\n'}"); do
    SOFT_SUFFIX=$number soft_setup
    start_p11_kit "$number"
done
echo "machine: $(machine); $(date -u +%F); $SECONDS_EACH s each, $ROUNDS rounds"
for _ in $(seq "$ROUNDS"); do round; done >"$DIR/rounds"
medians <"$DIR/rounds"

[ "${SYSCALLS:-}" = yes ] || exit 0
command -v perf >/dev/null || { echo "skip p11_syscalls: perf is not installed"; exit 0; }
for count in $counts; do
    calls=$(with_ringkeep syscalls "$count")
    echo "bench p11_syscalls_$count $calls"
    [ -n "$agent" ] || continue
    calls=$(with_ringkeep syscalls "$count" "$agent")
    echo "bench p11_agent_syscalls_$count $calls"
done
