# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Result reporting for the scripts of tests/e2e. Source after deploy/lib.sh.
e2e_failed=0
# Multiplies timeouts, because a busy machine can be four times slower than an idle one.
export WAIT_FACTOR=${WAIT_FACTOR:-4}
# t NAME COMMAND...: runs one test in a subshell. LATE=SECONDS delays it, to simulate a busy machine.
t() {
    local name=$1 out
    shift
    [ -z "${LATE:-}" ] || sleep "$LATE"
    if out=$("$@" 2>&1); then
        echo "ok $name"
    else
        printf '%s\n' "$out" | tail -n 15
        echo "not ok $name"
        e2e_failed=1
    fi
}
# retried REASON: reports that a test repeats a step that failed. The runner lists and counts these lines.
retried() { echo "retry $1" >>"${RINGKEEP_TEST_RETRIES:-/dev/stderr}"; }
# skip NAME REASON
skip() { echo "skip $1: $2"; }
# refused CODE COMMAND...: the command must exit with CODE and print a message.
refused() {
    local code=$1 out got
    shift
    out=$("$@" 2>&1)
    got=$?
    [ "$got" -eq "$code" ] && [ -n "$out" ] && return 0
    echo "exit $got, wanted $code: $out"
    return 1
}
# refused_text CODE PATTERN COMMAND...: the command must exit with CODE (which may be 0) and print PATTERN, in any
# case.
refused_text() {
    local out got
    out=$("${@:3}" 2>&1)
    got=$?
    echo "exit $got: $out"
    [ "$got" -eq "$1" ] && grep -qiE -- "$2" <<<"$out"
}
# prints_no PATTERN COMMAND...: the command succeeds, and no line of its output matches the extended expression.
prints_no() {
    local printed
    printed=$("${@:2}") || { echo "exit $? from ${*:2}: $printed"; return 1; }
    printf %s "$printed" | grep -E -- "$1"
    [ $? -eq 1 ]
}
prints_nothing() { prints_no . "$@"; }
# no_match GREP_ARGUMENT...: grep reads all of the files and finds nothing.
no_match() {
    grep "$@"
    [ $? -eq 1 ]
}
# wait_ok SECONDS WHAT CONDITION...: waits for a condition, never for an action to succeed (tests/lint/retries.py).
wait_ok() { ( wait_for "$@" ); }
# retry_ok SECONDS WHAT COMMAND...: like wait_ok, but for an action that the product allows to fail at first. A failure
# is reported as a retry, with the time that it lasted.
retry_ok() {
    local printed began=$SECONDS code=0
    printed=$("${@:3}" 2>&1) && return
    wait_ok "$@" || code=$?
    retried "$2, for $((SECONDS - began)) s: ${printed##*$'\n'}"
    return "$code"
}
# repeat_until SECONDS WHAT CONDITION ACTION...: repeats an action, which must succeed every time, until it has had its
# effect. CONDITION is a command line, and reads the action's output.
repeat_until() {
    local printed end=$((SECONDS + $1 * WAIT_FACTOR))
    while printed=$("${@:4}" 2>&1); do
        eval "$3" <<<"$printed" >/dev/null 2>&1 && return
        [ "$SECONDS" -lt "$end" ] || { echo "timed out: $2: $printed"; return 1; }
        nap 0.2
    done
    echo "${*:4} failed: $printed"
    return 1
}
e2e_finish() { exit "$e2e_failed"; }
