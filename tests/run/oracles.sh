#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the measurements for attacks 33, 35, 42, 43, 49 and 58 at full size, with SAMPLES samples per class, and
# injects a tenth as many faults of each kind (attack 44). Last line: N passed, N failed, N skipped.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
samples=$1
programs=build/${MODE:-dev}/tests/standalone
log=$(mktemp)
trap 'rm -f "$log"' EXIT
crashed=0
for name in oracle_timing oracle_decrypt oracle_nonce oracle_compare oracle_field oracle_keyrings fault_hook; do
    count=$samples
    [ "$name" != fault_hook ] || count=$((samples / 10))
    echo "$name, $count samples"
    "$programs/$name" "$count" | tee -a "$log"
    code=${PIPESTATUS[0]}
    # A nonzero exit without any "not ok" line is a crash, and counts as a failure.
    [ "$code" -eq 0 ] || grep -q '^not ok ' "$log" || crashed=$((crashed + 1))
done
passed=$(grep -c '^ok ' "$log") failed=$(($(grep -c '^not ok ' "$log") + crashed)) skipped=$(grep -c '^skip ' "$log")
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
