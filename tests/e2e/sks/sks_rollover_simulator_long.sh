#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs SMK rollovers in the simulator. It must also catch an injected bug that drops a needed share from a keyring
# record.
sim=$RINGKEEP_TEST_BUILD/ringkeep-sim seeds=${SEEDS:-200}
# shellcheck source=tests/lib/tally.sh
. "$(dirname "$0")/../../lib/tally.sh"
report=$("$sim" --seeds="$seeds" --with=ROLLOVER)
code=$? ended=$(awk '$1 == "ROLLOVER" { print $2 }' <<<"$report")
grep -A 1 '^seed ' <<<"$report"
t "$seeds seeds violate no invariant" test "$code" -eq 0
t "the simulations completed enough rollovers ($ended)" test "$ended" -ge $((seeds / 4))
t "the simulator finds the injected bug share_dropped" refused_text 1 'it should be SMK_NEEDED' "$sim" --seeds=20 --mutant=share_dropped
e2e_finish
