#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the deterministic simulator. Many seeds must pass without a violation, a repeated seed must reproduce the same
# run, and injected bugs that need only a few seeds must be found. The seeds are fixed; `make sim` uses others, and
# `make mutants` searches for all injected bugs.
set -uo pipefail
sim=$RINGKEEP_TEST_BUILD/ringkeep-sim
seeds=250
[ -z "${FULL:-}" ] || seeds=1000
[[ $RINGKEEP_TEST_BUILD == *asan ]] && seeds=60
if "$sim" --seeds=$seeds; then echo "ok $seeds seeds violate no invariant"; else echo "not ok $seeds seeds violate no invariant"; fi
for seed in 3 8 13; do
    if "$sim" --seed=$seed | tail -n 2; then
        echo "ok seed $seed runs the same way twice"
    else
        echo "not ok seed $seed runs the same way twice"
    fi
done
# With damage, these seeds reach a long outage, and a leader that a member does not know.
for seed in 1990 8599; do
    if "$sim" --seed=$seed --with=DAMAGE; then echo "ok seed $seed survives damage"; else echo "not ok seed $seed survives damage"; fi
done
"$sim" --mutants --short || echo "not ok the short search finds its injected bugs"
