#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make fuzz SECONDS=n [ONLY=target]`: runs every target under ASan and UBSan, two at a time. Each starts from the
# seeds that it writes itself and from the corpus of earlier runs in build/fuzz/corpus. A finding fails the target
# and is saved in build/fuzz/findings; `build/fuzz/tests/fuzz/TARGET FILE` replays it.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
SECONDS_EACH=${1:-60}
ONLY=${ONLY:-}
BUILD=build/fuzz
mkdir -p $BUILD/corpus $BUILD/findings $BUILD/logs
export UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1 LSAN_OPTIONS=suppressions=tests/run/lsan.supp:print_suppressions=0
one() { # one TARGET: writes its seeds, then fuzzes it
    local name=$1 log=$BUILD/logs/$1.log
    rm -f "$log" $BUILD/logs/"$name".san.*
    "$BUILD/tests/fuzz/$name" "--seeds=$BUILD/corpus/$name" >"$log" 2>&1 || return 1
    mkdir -p "$BUILD/corpus/$name"
    ASAN_OPTIONS=log_path=$BUILD/logs/$name.san:detect_leaks=1 timeout -k 10 $((SECONDS_EACH + 240)) \
        "$BUILD/tests/fuzz/$name" -max_total_time="$SECONDS_EACH" -max_len=20000 -timeout=25 -rss_limit_mb=3000 \
        -close_fd_mask=2 -print_final_stats=1 -artifact_prefix="$BUILD/findings/$name-" "$BUILD/corpus/$name" >>"$log" 2>&1
}
run() { # target: one line "ok .." or "not ok .."
    local name=$1 log=$BUILD/logs/$1.log runs
    if one "$name"; then
        runs=$(sed -n 's/^stat::number_of_executed_units: *//p' "$log")
        echo "ok fuzz ${name#fuzz_} executions=$runs coverage=$(grep -oE 'cov: [0-9]+' "$log" | tail -n 1 | cut -d' ' -f2)"
    else
        tail -n 25 "$log"
        cat $BUILD/logs/"$name".san.* 2>/dev/null | head -n 60
        echo "not ok fuzz ${name#fuzz_}"
    fi
}
targets=()
for source in tests/fuzz/fuzz_*.c; do
    name=$(basename "$source" .c)
    [[ $name == *$ONLY* ]] && targets+=("$name")
done
echo "fuzzing ${#targets[@]} targets, $SECONDS_EACH s each, two at a time: about $(((${#targets[@]} + 1) / 2 * (SECONDS_EACH + 5))) s"
export -f run one
export BUILD SECONDS_EACH
out=$(mktemp)
trap 'rm -f "$out"' EXIT
printf '%s\n' "${targets[@]}" | xargs -P 2 -I{} bash -c 'run {}' | tee "$out"
passed=$(grep -c '^ok ' "$out") failed=$(grep -c '^not ok ' "$out")
echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
