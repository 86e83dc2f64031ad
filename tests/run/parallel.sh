# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs tests in parallel for tests/run/run.sh and counts them as they finish. Each test gets its own network
# namespace, so ports cannot collide; without root, tests run one at a time. The directory $out holds each test's
# NAME.log, NAME.pid and NAME.result ("passed failed skipped processor-seconds").
: "${out:?}"
JOBS=${JOBS:-$(($(nproc) + 6))} # more than the processors, because tests mostly wait
# shellcheck disable=SC2034 # used by the scripts that source this file
isolated=()
if [ "$(id -u)" -eq 0 ] && unshare -n true 2>/dev/null; then
    # shellcheck disable=SC2016,SC2034
    isolated=(unshare -n -- bash -c 'ip link set lo up && exec "$0" "$@"')
else
    JOBS=1
fi
parallel_passed=0 parallel_failed=0 parallel_skipped=0 parallel_cpu=0 parallel_retries=0
declare -A parallel_name=() parallel_since=() # indexed by the job's pid
parallel_failures=()

parallel_end() { # on TERM or INT: signals the running tests and waits while they stop their clusters
    local name
    for name in "${parallel_name[@]}"; do
        [ ! -s "$out/$name.pid" ] || kill -TERM "$(cat "$out/$name.pid")" 2>/dev/null
    done
    wait
    exit 130
}

parallel_open() {
    trap parallel_end INT TERM
    [ "$JOBS" -le 1 ] || echo "$JOBS tests at once, what measures time by itself at the end"
}

# Prints a test's failed checks, then the end of its other output.
parallel_excerpt() { # NAME
    echo "--- $out/$1.log"
    grep -E '^not ok |^\[FAIL\]|^error: ' "$out/$1.log" | tail -n 40
    echo "..."
    grep -vE '^ok ' "$out/$1.log" | tail -n 60 | cut -c1-300
    echo "---"
}

parallel_account() { # NAME SECONDS
    local p=0 f=1 s=0 cpu=0
    read -r p f s cpu <"$out/$1.result"
    parallel_passed=$((parallel_passed + p)) parallel_failed=$((parallel_failed + f)) parallel_skipped=$((parallel_skipped + s))
    grep '^skip ' "$out/$1.log"
    if [ -s "$out/$1.retries" ]; then
        sed "s/^retry /retry $1: /" "$out/$1.retries"
        parallel_retries=$((parallel_retries + $(wc -l <"$out/$1.retries")))
    fi
    parallel_cpu=$((parallel_cpu + cpu))
    printf '%-34s %4d passed %3d failed %3d skipped %5d s, %4d s of a processor\n' "$1" "$p" "$f" "$s" "$2" "$cpu"
    [ "$f" -ne 0 ] || return 0
    parallel_failures+=("$1")
    parallel_excerpt "$1"
}

# Waits for the next test to finish, and adds its result to the totals.
parallel_reap() {
    local pid=""
    wait -n -p pid "${!parallel_name[@]}"
    if [ -z "${pid:-}" ]; then # a signal interrupted the wait
        pid=$(printf '%s\n' "${!parallel_name[@]}" | head -n 1)
        wait "$pid"
    fi
    parallel_account "${parallel_name[$pid]}" $((SECONDS - parallel_since[$pid]))
    unset "parallel_name[$pid]" "parallel_since[$pid]"
}
parallel_wait() {
    while [ "${#parallel_name[@]}" -gt 0 ]; do parallel_reap; done
}

# parallel_run FUNCTION NAME: starts the test once fewer than JOBS are running. Does nothing if FUNCTION is empty.
parallel_run() {
    [ -n "$1" ] || return 0
    while [ "${#parallel_name[@]}" -ge "$JOBS" ]; do parallel_reap; done
    "$1" "$2" &
    parallel_name[$!]=$2 parallel_since[$!]=$SECONDS
}

# parallel_close [FUNCTION]: names each failed test, with the command that `FUNCTION NAME` prints for repeating it, and
# then prints the totals. Fails if a test failed or none passed.
parallel_close() {
    local name
    for name in "${parallel_failures[@]}"; do
        printf 'failed %s: %s\n' "$name" "$(grep -hE '^not ok |^\[FAIL\]' "$out/$name.log" | sed 's/^not ok //' | head -n 12 | cut -c1-120 | paste -sd ';')"
        [ $# -eq 0 ] || echo "  repeat it with: $("$1" "$name")"
    done
    echo "all done in $SECONDS s; the tests took $parallel_cpu s of a processor; retries: $parallel_retries"
    echo "$parallel_passed passed, $parallel_failed failed, $parallel_skipped skipped"
    [ "$parallel_failed" -eq 0 ] && [ "$parallel_passed" -gt 0 ]
}
