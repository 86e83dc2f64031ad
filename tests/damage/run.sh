#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make damage`: crosses every file that a member stores (files.py) with every fault, on a leader and a follower,
# running and stopped. An application that prefers that member stays logged in and busy. A trial passes if:
#
# - No call fails, no signature takes over 2 s, and no other call over 12 s (times WAIT_FACTOR).
# - Old data decrypts, and a destroyed key and a retired key version stay unusable.
# - The member becomes healthy without a loop of restarts, and then serves every key by itself. If only this member held
#   the file, it may stop instead. `status` and `ringkeep check` must then name a remedy, which the test follows.
# - Long-running readers at that member get current answers about the keys of another process (tests/lib/history.py).
# - If `status --check` passes for 15 s despite a faulty disk, and after a file's last trial, another member crashes and a
#   write succeeds.
# - A repair appears in the status, the metrics and the audit log.
#
# The trials of one file share a cluster, which a failed trial replaces. A stall is a frozen file system, whose writes
# hang but whose reads succeed. ONLY=a,b selects the trials whose names contain a or b, and SEED=n other places in the
# files. It needs root and loop devices. Logs are in `build/damage`.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
[ "$EUID" -eq 0 ] || { echo "error: the damage trials mount file systems; run them as root" >&2; exit 2; }
ONLY=${ONLY:-}
trials=$(/usr/bin/python3 -B tests/damage/files.py | grep -E -- "${ONLY//,/|}") ||
    { echo "error: no trial's name contains '$ONLY'; python3 tests/damage/files.py lists them" >&2; exit 2; }
out=${LOGS:-build/damage}
rm -rf "$out" && mkdir -p "$out" && out=$(realpath "$out") || exit 1
JOBS=${JOBS:-$((3 * $(nproc)))}
# shellcheck source=tests/run/parallel.sh
. tests/run/parallel.sh
parallel_excerpt() { grep -E '^(not ok|To repeat)' "$out/$1.log"; }

# Prints the trials of a subject that have no result yet.
pending() { grep "^$1/" <<<"$trials" | grep -vxFf <(sed -nE 's/^(not )?ok ([^:]*):.*/\2/p' "$out/$1.log"); }
run_subject() {
    local names last=() log=$out/$1.log TIMEFORMAT='%0U + %0S'
    : >"$log"
    {
        time while mapfile -t names < <(pending "$1") && [ "${#names[@]}" -gt 0 ] && [ "${#names[@]}" -ne "${#last[@]}" ]; do
            last=("${names[@]}")
            WAIT_FACTOR=${WAIT_FACTOR:-1} timeout -k 30 40m "${isolated[@]}" unshare -m tests/damage/cluster.sh "${SEED:-1}" "${names[@]}" >>"$log" 2>&1 </dev/null &
            echo $! >"$out/$1.pid"
            wait $!
        done
    } 2>"$out/$1.times"
    [ "${#names[@]}" -eq 0 ] || echo "not ok $1: ${#names[@]} trials did not run" >>"$log"
    echo "$(grep -c '^ok ' "$log") $(grep -c '^not ok ' "$log") 0 $(($(tail -n 1 "$out/$1.times")))" >"$out/$1.result"
}

parallel_open >/dev/null
for subject in $(cut -d/ -f1 <<<"$trials" | uniq); do parallel_run run_subject "$subject"; done
parallel_wait
sed -nE 's|^ok [^ ]*/[^:]*: (.*) \(.*|\1|p' "$out"/*.log | sort | uniq -c
sed -n 's/^slowest //p' "$out"/*.log | jq -rs 'map(to_entries[]) | group_by(.key)[] | "slowest \(.[0].key): \(map(.value) | max) s"'
parallel_close
