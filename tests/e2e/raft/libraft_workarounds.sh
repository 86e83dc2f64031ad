#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Proves that every libraft workaround is tested. Disables each entry of raft-glue/workarounds/workarounds.def in
# turn and requires the unit tests that it names to fail. ONLY=NAME tests a single workaround.
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit 1
programs=${RINGKEEP_TEST_BUILD:-$PWD/build/dev}/tests/workarounds
log=$(mktemp)
trap 'rm -f "$log"' EXIT
status=0

run() { "$programs/$1" --filter "$1/$2" >"$log" 2>&1; } # run SUITE PATTERN: also succeeds if no test matches
declare -A baseline_ok # tests known to pass with every workaround enabled
fails_without() { # WORKAROUND SUITE PATTERN
    if [ -z "${baseline_ok[$2/$3]:-}" ]; then
        run "$2" "$3" || { tail -n 20 "$log"; return 1; }
        baseline_ok[$2/$3]=1
    fi
    # An ASan error is an expected failure here, so override the runner's ASAN_OPTIONS to keep it from being reported.
    ! ASAN_OPTIONS=detect_leaks=0 RINGKEEP_WITHOUT=$1 run "$2" "$3"
}

while read -r workaround tests; do
    [ -z "${ONLY:-}" ] || [ "$ONLY" = "$workaround" ] || continue
    while read -r suite pattern; do
        [[ $suite == raft_* ]] || continue # provoke_workarounds and the simulator disable workarounds themselves
        if fails_without "$workaround" "$suite" "$pattern"; then
            echo "ok without $workaround: $suite $pattern fails"
        else
            echo "not ok without $workaround: $suite $pattern fails"
            status=1
        fi
    done < <(printf '%s\n' "${tests//; /$'\n'}")
done < <(sed -nE 's/^X\((\w+), "\w+", "[^"]*", "([^"]*)"\)$/\1 \2/p' raft-glue/workarounds/workarounds.def)
exit $status
