#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-quick`: measures a three-member cluster end to end (libringkeep, TLS, daemon, ring, core). Each result
# is shown beside a baseline from the same minute. The script fails on any error or wrong result, never on a low
# figure. Variables: those of bench/lib.sh, FIGURES, P11_THREADS and SCENARIOS. Setting FIGURES turns off the scenarios
# that SCENARIOS does not name.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=bench/scenarios.sh
. "$here/bench/scenarios.sh"
# shellcheck source=bench/stream.sh
. "$here/bench/stream.sh"
# shellcheck source=bench/writes.sh
. "$here/bench/writes.sh"
[ -n "${FIGURES:-}" ] || SCENARIOS=${SCENARIOS-keys applications stream release busy login writes unbatched fairness threads}
FIGURES=${FIGURES:-$(works | cut -d" " -f1)}

echo "starting three members"
cluster_up
echo "machine: $(machine); $(date -u +%F); $DEPTH calls in flight, $SECONDS_EACH s each"
for threads in ${P11_THREADS-1 4 16}; do p11_loop "$threads"; done
for name in $FIGURES; do figure "$name"; done
for scenario in ${SCENARIOS:-}; do
    case $scenario in
    keys | stream | release | fairness | login | unbatched | threads) "${scenario}_figure" ;;
    applications) BASE=$((BASE + 100)) "$here/bench/applications.sh" ;;
    busy) busy_figure 2; busy_figure 8 ;;
    writes) write_figures ;;
    *) fail "unknown scenario '$scenario'; use keys, applications, stream, release, busy, login, writes, unbatched, fairness or threads, in this order" ;;
    esac
done
