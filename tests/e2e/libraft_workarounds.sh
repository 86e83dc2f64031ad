#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Proves that every libraft workaround is tested. Disables each entry of raft-glue/workarounds/workarounds.def in
# turn and requires the unit tests that it names to fail. ONLY=NAME tests a single workaround.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
programs=${RINGKEEP_TEST_BUILD:-$PWD/build/dev}/tests/workarounds
log=$(mktemp)
trap 'rm -f "$log"' EXIT
status=0

run() { "$programs/$1" --filter "$1/$2" >"$log" 2>&1; } # run SUITE PATTERN; no test at all passes
declare -A whole # tests that were seen to pass with all fences in their places
fails_without() { # fails_without FENCE SUITE PATTERN
    if [ -z "${whole[$2/$3]:-}" ]; then
        run "$2" "$3" || { tail -n 20 "$log"; return 1; }
        whole[$2/$3]=1
    fi
    # What ASan finds without the fence is the failure that is asked for, and no report of this script.
    ! ASAN_OPTIONS=detect_leaks=0 RINGKEEP_WITHOUT=$1 run "$2" "$3"
}

while read -r fence tests; do
    [ -z "${ONLY:-}" ] || [ "$ONLY" = "$fence" ] || continue
    while read -r suite pattern; do
        [[ $suite == raft_* ]] || continue # provoke_workarounds and the simulator take it out themselves
        if fails_without "$fence" "$suite" "$pattern"; then
            echo "ok without $fence: $suite $pattern fails"
        else
            echo "not ok without $fence: $suite $pattern fails"
            status=1
        fi
    done < <(printf '%s\n' "${tests//; /$'\n'}")
done < <(sed -nE 's/^X\((\w+), "\w+", "[^"]*", "([^"]*)"\)$/\1 \2/p' raft-glue/workarounds/workarounds.def)
exit $status
