#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds and runs the tests of SUITE (suites.sh) in MODE (dev, asan) and counts them. Last line:
# N passed, N failed, N skipped. ONLY=a,b installs, builds and runs only what is needed for the tests whose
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
export ANALYZERS=no # only `make lint` runs them
export UBSAN_OPTIONS="print_stacktrace=1"
# Deadlines stop hung tests. They are doubled under sanitizers, which slow programs down.
deadline_factor=${DEADLINE_FACTOR:-1}
[ "$MODE" = dev ] || deadline_factor=$((deadline_factor * 2))
# shellcheck source=tests/run/parallel.sh
. tests/run/parallel.sh
# shellcheck source=tests/run/one_test.sh
. tests/run/one_test.sh

# Prefer Debian's tools: some scripts start python3 a thousand times, and a version manager's python3 takes ten times
# as long to start.
build_path=$PATH
PATH=/usr/bin:$PATH

# -- the kinds of tests --

# Runs a Criterion program. The counts come from its JSON report, because its summary omits skipped tests.
unit() { # NAME
    local name=$1 json=$out/$1.json p f s code
    run_for 600 "$name" "${isolated[@]}" "$BUILD/tests/unit/$name" --json="$json"
    code=$?
    read -r p f s < <(python3 tests/run/criterion_counts.py "$json")
    [ "$code" -eq 0 ] || [ "$f" -gt 0 ] || f=1
    reports "$name" && f=$((f + 1))
    result "$name" "$p" "$f" "$s"
}

# Runs a script or standalone program.
lines() { # NAME SECONDS COMMAND...
    run_for "$2" "$1" "${@:3}"
    count_lines "$1" $?
}
standalone() { # NAME: runs the program with the timeout and arguments of its .run file
    local seconds arguments
    read -r seconds arguments <"tests/standalone/$1.run"
    # shellcheck disable=SC2086
    lines "$1" "$seconds" "${isolated[@]}" "$BUILD/tests/standalone/$1" $arguments
}
script() { lines "$1" 1800 "${isolated[@]}" tests/e2e/*/"$1.sh"; }
host_script() { lines "$1" 1800 tests/e2e/*/"$1.sh"; }
tsan() { lines tsan 1800 tests/run/tsan.sh; }
lint() { lines lint 1800 tests/lint/lint.sh; }

# -- selecting and ordering the tests --

# Timing tests run one at a time, after all other tests.
# So do those that count a member's periodic work, or that keep a request waiting, which expires on a busy machine.
alone=(login_scale_long login_wave oracle_compare oracle_decrypt oracle_field oracle_keyrings oracle_nonce oracle_timing small_jobs_long
    ha_first_cluster_long ha_gateway_misses_long http_server_long)
# These tests need the host's network, for the container engine, the Debian mirror or the history checker's Go module.
host=(other_debian hybrid_cluster_long docker_compose two_containers_long chaos_short)
# The longest tests start first, so that none of them prolongs the end of the run.
first=(lifecycle_{apps,keys,clients}_long docker_compose lint tsan key_leaks attack_catalogue client_programs state_transfer role_logins simulator
    secret_leaks policy_changes p11_roles pkcs11_conformance strict_keyrings audit_records load_balancing listener_limits provoke_disk)

kind_of() { # NAME: prints the function that runs the test, or nothing if there is no such test
    if compgen -G "tests/unit/*/$1.c" >/dev/null || compgen -G "tests/unit/*/*/$1.c" >/dev/null; then
        echo unit
    elif [ -e "tests/standalone/$1.run" ]; then
        echo standalone
    elif is_script "$1"; then
        if is_one_of "$1" "${host[@]}"; then echo host_script; else echo script; fi
    elif [ "$MODE" = dev ] && { [ "$1" = lint ] || [ "$1" = tsan ]; }; then
        echo "$1"
    fi
}
# Prints the tests that ONLY selects, or else those of the suite, the longest first.
names() {
    local name
    for name in "${first[@]}" tests/e2e/*/*.sh tests/unit/*/*.c tests/unit/*/*/*.c tests/standalone/*.run; do
        name=${name##*/}
        name=${name%.*}
        if [ -n "$ONLY" ]; then [[ $name =~ ${ONLY//,/|} ]]; else "in_${SUITE}_suite" "$name"; fi && echo "$name"
    done | awk '!seen[$0]++'
}
# shellcheck source=tests/run/suites.sh
. tests/run/suites.sh

declare -F "in_${SUITE}_suite" >/dev/null || { echo "error: there is no suite '$SUITE'; use SUITE=slow or SUITE=ci"; exit 2; }
mapfile -t all < <(names)
if [ "${#all[@]}" -eq 0 ]; then
    echo "error: no test's name contains '$ONLY'"
    exit 2
fi

targets=(tests-build)
if [ -n "$ONLY" ] || [ "$SUITE" = quick ]; then
    mapfile -t purposes < <(tests/run/needs.py --packages "${all[@]}")
    deploy/install.sh "${purposes[@]}" || exit 1
    mapfile -t targets < <(tests/run/needs.py "$BUILD" "${all[@]}")
fi
# A build that runs beside the tests would delay them.
if is_one_of rolling_upgrade "${all[@]}" || is_one_of released_clusters "${all[@]}"; then targets+=(last-release); fi
echo "building the tests ($MODE)"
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
repetition() { echo "make test ONLY='^$1\$'$([ "$MODE" = dev ] || echo " MODE=$MODE")${FULL:+ FULL=$FULL}"; }
parallel_close repetition
