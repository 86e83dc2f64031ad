# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # the caller sets out and deadline_factor
# Runs one test in a subshell of tests/run/parallel.sh, and writes its NAME.log and NAME.result.

# Sends each test's sanitizer reports to its own files. Any report fails the test, and the exit code is not enough to
# tell, because a leak does not change Criterion's.
sanitized() { # NAME
    export ASAN_OPTIONS="log_path=$PWD/$out/san.$1:detect_leaks=1:abort_on_error=0"
    export LSAN_OPTIONS="suppressions=$PWD/tests/run/lsan.supp:print_suppressions=0"
}
reports() { # NAME: appends the test's sanitizer reports to its log; fails if there are none
    compgen -G "$out/san.$1.*" >/dev/null || return 1
    { echo "not ok $1: a sanitizer's report"; cat "$out/san.$1".*; } >>"$out/$1.log"
}
# run_for SECONDS NAME COMMAND...: runs the command with a deadline, logs its output and returns its exit code.
run_for() {
    local seconds=$(($1 * deadline_factor)) name=$2 code
    shift 2
    sanitized "$name"
    RINGKEEP_TEST_RETRIES=$PWD/$out/$name.retries timeout -k 10 "$seconds" "$@" >"$out/$name.log" 2>&1 </dev/null &
    echo $! >"$out/$name.pid"
    wait $!
    code=$?
    [ "$code" -ne 124 ] || echo "not ok $name: not done after $seconds s" >>"$out/$name.log"
    return "$code"
}
# Writes a test's counts and processor time. Each test has its own subshell, so the time of that shell's children is
# the test's. `times` must not run in a pipe or $(), which would start another shell.
result() { # NAME PASSED FAILED SKIPPED
    times >"$out/$1.times"
    echo "$2 $3 $4 $(awk 'NR == 2 { split($1, u, /[ms]/); split($2, s, /[ms]/); printf "%.0f", 60 * (u[1] + s[1]) + u[2] + s[2] }' "$out/$1.times")" >"$out/$1.result"
}

# count_lines NAME EXIT_CODE: counts the "ok NAME", "not ok NAME" and "skip NAME: reason" lines of the test's log.
count_lines() {
    local log=$out/$1.log p f s
    reports "$1"
    p=$(grep -c '^ok ' "$log")
    f=$(grep -c '^not ok ' "$log")
    s=$(grep -c '^skip ' "$log")
    if [ "$2" -ne 0 ] && [ "$f" -eq 0 ]; then f=1; fi
    if [ $((p + f + s)) -eq 0 ]; then f=1; fi
    result "$1" "$p" "$f" "$s"
}
