#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make test-busy RUNS=n`: runs `make test` n times alongside a busy loop. Prints the share of a processor that the
# loop got in each run. Logs go to build/busy/DATE-TIME.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
runs=${1:-1}
[[ $runs =~ ^[1-9][0-9]{0,2}$ ]] || { echo "error: RUNS=$runs: give a number from 1 to 999" >&2; exit 2; }

# At normal priority the loop would get only a fraction of a processor, so it runs at the highest, which requires root.
# Linux may divide processor time among sessions first (autogroup), so the loop also gets its own session at that
# priority. It exits when this script does.
# shellcheck disable=SC2016
setsid nice -n -20 bash -c '[ ! -e /proc/self/autogroup ] || echo -20 >/proc/self/autogroup
    while [ -e "/proc/$0" ]; do for ((i = 0; i < 10000; i++)); do :; done; done' $$ &
loop=$!
loop_ticks() { awk '{ print $14 + $15 }' "/proc/$loop/stat"; }

one_run() { # NUMBER: runs make test once and returns its exit code
    local logs began=$SECONDS ticks code took
    logs=build/busy/$(date +%Y%m%d-%H%M%S)
    ticks=$(loop_ticks)
    mkdir -p "$logs"
    SUITE=ci DEADLINE_FACTOR=2 make --no-print-directory test >"$logs/make-test.txt" 2>&1
    code=$?
    took=$((SECONDS - began + 1))
    cp build/dev/test-results/*.log "$logs"
    grep '^failed ' "$logs/make-test.txt"
    echo "run $1: $(grep -E '^[0-9]+ passed' "$logs/make-test.txt" | tail -n 1); $took s;" \
        "the loop had $((($(loop_ticks) - ticks) * 100 / $(getconf CLK_TCK) / took)) % of a processor; $logs"
    return "$code"
}

failed=0
for run in $(seq "$runs"); do one_run "$run" || failed=$((failed + 1)); done
echo "$((runs - failed)) of $runs runs passed"
[ "$failed" -eq 0 ]
