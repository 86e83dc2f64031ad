#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make lifecycle`: runs seeds side by side, each in its own network namespace.
#
# Each seed applies random procedures from the manual (tests/lifecycle/events.py) to a cluster that stores every kind
# in stored.def. A PKCS#11 application, an STC client, an HA client and a gateway keep running, and one client stays
# offline. After each event:
#
# - Every key, credential and blob made so far works, unless it was destroyed, revoked or lost; then it must fail.
# - No call has failed, unless the procedure names a pause. After a pause, the applications work within ten seconds
#   (times WAIT_FACTOR). They log in again only where the manual requires it.
# - Long-running readers got current answers about the keys of another process (tests/lib/history.py).
# - If the health checks pass, each member and each keyring of the group serves by itself.
#
# `SEEDS=n` or `MINUTES=n` runs seeds from `SEED` on, and `SEED=3,7` only those. EVENTS is a count (default 10) or a
# list, such as `tamper:m3,smk_rollover,clear`. A failure prints its list and commands; logs are in `build/lifecycle`.
# Seeds change meaning with the events, so add findings to tests/e2e/raft/lifecycle_*_long.sh as lists.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
for name in SEEDS MINUTES JOBS; do
    [[ ${!name:-1} =~ ^[1-9][0-9]*$ ]] || { echo "error: $name must be a positive number" >&2; exit 2; }
done
[[ ${SEED:-1} =~ ^[0-9]+(,[0-9]+)*$ ]] || { echo "error: SEED must be a number, or several separated by commas" >&2; exit 2; }
out=${LOGS:-build/lifecycle}
mkdir -p "$out" && out=$(realpath "$out") || exit 1
JOBS=${JOBS:-$((3 * $(nproc)))}
# shellcheck source=tests/run/parallel.sh
. tests/run/parallel.sh
parallel_excerpt() { grep -v '^ok ' "$out/$1.log"; }

run_seed() { # seed-NUMBER
    local failed=0 TIMEFORMAT='%0U + %0S'
    WAIT_FACTOR=${WAIT_FACTOR:-1} \
        timeout -k 30 1h "${isolated[@]}" tests/lifecycle/seed.sh "${1#seed-}" "${EVENTS:-10}" >"$out/$1.log" 2>&1 </dev/null &
    echo $! >"$out/$1.pid"
    { time wait $! || failed=1; } 2>"$out/$1.times"
    echo "$(grep -c '^ok ' "$out/$1.log") $failed 0 $(($(tail -n 1 "$out/$1.times")))" >"$out/$1.result"
}

parallel_open >/dev/null
if [ -n "${SEED:-}" ] && [ -z "${SEEDS:-}${MINUTES:-}" ]; then
    for seed in ${SEED//,/ }; do parallel_run run_seed "seed-$seed"; done
else
    for ((i = 0; ${MINUTES:-0} ? SECONDS < 60 * MINUTES : i < ${SEEDS:-4}; i++)); do parallel_run run_seed "seed-$((${SEED:-1} + i))"; done
fi
parallel_wait
parallel_close
