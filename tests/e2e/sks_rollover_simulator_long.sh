#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs SMK rollovers in the simulator, which must also find a record that drops a share that is still needed.
sim=$RINGKEEP_TEST_BUILD/ringkeep-sim seeds=${SEEDS:-200}
# shellcheck source=tests/lib/tally.sh
. "$(dirname "$0")/../lib/tally.sh"
report=$("$sim" --seeds="$seeds" --with=ROLLOVER)
code=$? ended=$(awk '$1 == "ROLLOVER" { print $2 }' <<<"$report")
grep -A 1 '^seed ' <<<"$report"
t "$seeds seeds violate nothing" test "$code" -eq 0
t "$ended rollovers ended in them" test "$ended" -ge $((seeds / 4))
t "the seeded bug is found" refused_text 1 'it should be SMK_NEEDED' "$sim" --seeds=20 --mutant=share_dropped
e2e_finish
