#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs every fuzz target on its own seeds, linked with the ordinary objects. `make fuzz` also mutates the seeds.
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/tally.sh
. tests/lib/tally.sh
build=${RINGKEEP_TEST_BUILD:-$PWD/build/dev}
if [[ $build == */asan ]]; then
    skip "fuzz seeds" "make fuzz runs them under the same sanitizers"
    e2e_finish
fi
seeds=$(mktemp -d)
trap 'rm -rf "$seeds"' EXIT
replay() { "$build/tests/replay/$1" "--seeds=$seeds/$1" && "$build/tests/replay/$1" "$seeds/$1"/*; }
for source in tests/fuzz/fuzz_*.c; do
    name=$(basename "$source" .c)
    t "the seeds of $name break none of its rules" replay "$name"
done
e2e_finish
