#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds and runs the tests of SUITE (suites.sh) in MODE (dev, asan) and counts them. Last line:
# N passed, N failed, N skipped. ONLY=a,b builds and runs only the tests whose
# name contains a or b. JOBS=n runs n tests at once (tests/run/parallel.sh).
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
MODE=${MODE:-dev}
BUILD=build/$MODE
ONLY=${ONLY:-}
ONLY=$(tr -s , <<<"$ONLY") ONLY=${ONLY#,} ONLY=${ONLY%,} # an empty pattern would match every test
SUITE=${SUITE:-default}
export -n ONLY SUITE # the scripts have variables of their own by these names
out=$BUILD/test-results
mkdir -p "$out"
rm -rf "${out:?}"/*
export RINGKEEP_TEST_BUILD=$PWD/$BUILD
export UBSAN_OPTIONS="print_stacktrace=1"
# A deadline ends a test that hangs. Sanitizers take a program three to ten times as long.
deadline_factor=${DEADLINE_FACTOR:-1}
[ "$MODE" = dev ] || deadline_factor=$((deadline_factor * 2))
# shellcheck source=tests/run/parallel.sh
. tests/run/parallel.sh

# Debian's own tools before others of their names: some scripts start python3 a thousand
# times, and that of a version manager takes ten times as long to begin.
build_path=$PATH
PATH=/usr/bin:$PATH

# -- one test, in a process of its own: NAME.log, and NAME.result with its counts ---------

# A sanitizer's report is a failure of the program that made it, and LeakSanitizer's
# does not change Criterion's exit code: a file of reports for each program.
sanitized() { # NAME
    export ASAN_OPTIONS="log_path=$PWD/$out/san.$1:detect_leaks=1:abort_on_error=0"
    export LSAN_OPTIONS="suppressions=$PWD/tests/run/lsan.supp:print_suppressions=0"
}
reports() { # NAME
    compgen -G "$out/san.$1.*" >/dev/null || return 1
    { echo "not ok $1: a sanitizer's report"; cat "$out/san.$1".*; } >>"$out/$1.log"
}
# run_for SECONDS NAME COMMAND...: its exit code; what it says is in the log.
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
# Every test has a shell of its own, so what its children used is what the test used. `times` may
# not run in a pipe or $(): that would be another shell.
result() { # NAME PASSED FAILED SKIPPED
    times >"$out/$1.times"
    echo "$2 $3 $4 $(awk 'NR == 2 { split($1, u, /[ms]/); split($2, s, /[ms]/); printf "%.0f", 60 * (u[1] + s[1]) + u[2] + s[2] }' "$out/$1.times")" >"$out/$1.result"
}

# A Criterion program: counts from its JSON, since its summary hides skips.
unit() { # NAME
    local name=$1 json=$out/$1.json p f s code
    run_for 600 "$name" "${isolated[@]}" "$BUILD/tests/unit/$name" --json="$json"
    code=$?
    read -r p f s < <(python3 tests/run/criterion_counts.py "$json")
    [ "$code" -eq 0 ] || [ "$f" -gt 0 ] || f=1
    reports "$name" && f=$((f + 1))
    result "$name" "$p" "$f" "$s"
}

# A script or plain program: lines "ok NAME", "not ok NAME", "skip NAME: reason".
lines() { # NAME SECONDS COMMAND...
    local name=$1 seconds=$2 log=$out/$1.log p f s code
    shift 2
    run_for "$seconds" "$name" "$@"
    code=$?
    reports "$name"
    p=$(grep -c '^ok ' "$log")
    f=$(grep -c '^not ok ' "$log")
    s=$(grep -c '^skip ' "$log")
    if [ "$code" -ne 0 ] && [ "$f" -eq 0 ]; then f=1; fi
    if [ $((p + f + s)) -eq 0 ]; then f=1; fi
    result "$name" "$p" "$f" "$s"
}
standalone() { # NAME: seconds and arguments are in its .run file
    local seconds arguments
    read -r seconds arguments <"tests/standalone/$1.run"
    # shellcheck disable=SC2086
    lines "$1" "$seconds" "${isolated[@]}" "$BUILD/tests/standalone/$1" $arguments
}
script() { lines "$1" 1800 "${isolated[@]}" "tests/e2e/$1.sh"; }
host_script() { lines "$1" 1800 "tests/e2e/$1.sh"; }
tsan() { lines tsan 1800 tests/run/tsan.sh; }
lint() { NODES=15000 lines lint 1800 tests/lint/lint.sh; }

# -- which, and where -----------------------------------------------------------------------

# What compares times runs by itself at the end.
alone=(oracle_compare oracle_decrypt oracle_field oracle_keyrings oracle_nonce oracle_timing)
# These need the machine's own network: of the container engine, of Debian's mirror, to the checker's module.
host=(other_debian hybrid_cluster_long docker_compose chaos_short)
# The longest go first, so that none of them is the last one in its lane.
first=(docker_compose lint fuzz_short tsan key_leaks attack_catalogue client_programs state_transfer role_logins simulator secret_leaks policy_changes p11_roles)

is_one_of() { # NAME LIST...
    local name=$1 one
    shift
    for one in "$@"; do [ "$one" != "$name" ] || return 0; done
    return 1
}
kind_of() { # NAME: how it is run; nothing: there is no such test
    if compgen -G "tests/unit/*/$1.c" >/dev/null || compgen -G "tests/unit/*/*/$1.c" >/dev/null; then
        echo unit
    elif [ -e "tests/standalone/$1.run" ]; then
        echo standalone
    elif [ -e "tests/e2e/$1.sh" ]; then
        if is_one_of "$1" "${host[@]}"; then echo host_script; else echo script; fi
    elif [ "$MODE" = dev ] && { [ "$1" = lint ] || [ "$1" = tsan ]; }; then
        echo "$1"
    fi
}
# Prints the tests that ONLY selects, or else those of the suite, the longest first.
names() {
    local name
    for name in "${first[@]}" tests/e2e/*.sh tests/unit/*/*.c tests/unit/*/*/*.c tests/standalone/*.run; do
        name=${name##*/}
        name=${name%.*}
        if [ -n "$ONLY" ]; then [[ $name =~ ${ONLY//,/|} ]]; else "in_${SUITE}_suite" "$name"; fi && echo "$name"
    done | awk '!seen[$0]++'
}
# shellcheck source=tests/run/suites.sh
. tests/run/suites.sh

mapfile -t all < <(names)
if [ "${#all[@]}" -eq 0 ]; then
    echo "error: no test's name contains '$ONLY'"
    exit 2
fi

echo "building the tests ($MODE)"
targets=(tests-build)
[ -z "$ONLY" ] && [ "$SUITE" != quick ] || mapfile -t targets < <(tests/run/needs.py "$BUILD" "${all[@]}")
if ! PATH=$build_path make -s -j"$(nproc)" MODE="$MODE" "${targets[@]}" >"$out/build.log" 2>&1; then
    tail -n 40 "$out/build.log"
    echo "error: the build failed"
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
fi

parallel_open
for name in "${all[@]}"; do
    is_one_of "$name" "${alone[@]}" || parallel_run "$(kind_of "$name")" "$name"
done
parallel_wait
for name in "${all[@]}"; do
    is_one_of "$name" "${alone[@]}" && parallel_run "$(kind_of "$name")" "$name" && parallel_wait
done
parallel_close
