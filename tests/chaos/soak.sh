#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make soak [WRITES=1000000] [RACES=100000] [SEEDS=100000]`: the long run behind the figures in
# docs/reference/performance.md. Performs WRITES acknowledged writes while the leader is killed every five seconds,
# races RACES destructions against uses in strict keyrings, simulates SEEDS clusters, and measures how long calls
# wait when members fail. Fails on any lost write, stale use, failing seed or excessive wait. Before this script,
# the target runs memory.sh.
cd "$(dirname "$0")/../.." || exit 1
if [ "$(id -u)" -eq 0 ] && [ -z "${SOAK_ISOLATED:-}" ]; then
    SOAK_ISOLATED=1 exec unshare -n -- bash -c 'ip link set lo up; exec "$0"' "$PWD/tests/chaos/soak.sh"
fi
# shellcheck source=tests/lib/e2e.sh
. tests/lib/e2e.sh
WRITES=${WRITES:-1000000} RACES=${RACES:-100000} SEEDS=${SEEDS:-100000}
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

trap '' PIPE # the writer may exit before it is queried
# -- writes ---------------------------------------------------------------------------------
t "a cluster of three is up" up
mkfifo "$DIR/asked" "$DIR/told"
"$BUILD/tests/standalone/soak_writer" "$RINGKEEP_CONF" demo "$(pin demo)" "$WRITES" <"$DIR/asked" >"$DIR/told" &
writer=$!
exec 7>"$DIR/asked" 8<"$DIR/told"
gap() { # reads the writer's longest pauses since the last query into $seen
    { echo gap >&7; } 2>/dev/null && read -r -t 60 seen <&8 && [[ $seen == gap* ]]
}
field() { sed -n "s/.*\b$1=\([0-9]*\).*/\1/p" <<<"$seen"; }
: >"$DIR/gaps"
# Succeeds once the member is within 2000 entries of the leader. Killing the leader earlier could leave no majority,
# and the pause would measure a state transfer instead of an election.
level() {
    local at
    at=$(member_field "$(leader)" applied) && [ "$at" -lt $(($(member_field "$1" applied) + 2000)) ]
}
while kill -0 "$writer" 2>/dev/null; do
    first=$(leader) && gap || break
    kill -KILL "$(daemon_pid "$first")" 2>/dev/null
    sleep 5
    gap || break
    echo "$(field write_ms) $(field sign_ms)" >>"$DIR/gaps"
    [ $(($(wc -l <"$DIR/gaps") % 12)) -ne 0 ] || echo "# $(field writes) writes, $(wc -l <"$DIR/gaps") leaders killed"
    wait_for 60 "$first back" member_is "$first" authorized
    wait_for 60 "$first level" level "$first"
done
[[ $seen == acknowledged* ]] || while read -r -t 60 seen <&8 && [[ $seen != acknowledged* ]]; do :; done
wait "$writer"
code=$?
part() { # COLUMN QUANTILE: prints that quantile of the pauses after leader kills
    sort -n -k"$1","$1" "$DIR/gaps" | awk -v c="$1" -v p="$2" '{v[NR] = $c} END {i = int(NR * p + 0.999999); print v[i < 1 ? 1 : i]}'
}
echo "# $seen"
echo "# $(wc -l <"$DIR/gaps") leaders killed; writes stood still for $(part 1 0.5) ms at the median, $(part 1 0.99) ms at p99, $(part 1 1) ms at most;" \
    "signing for $(part 2 0.5), $(part 2 0.99), $(part 2 1) ms"
t "no acknowledged write is lost" test "$code" -eq 0
t "all members have the same state after the soak" digests_agree

# -- races and seeds, each with a cluster of its own ---------------------------------------------
"$here/deploy/down.sh" >/dev/null 2>&1
run() { # COMMAND...: saves the output in $DIR/output
    "$@" >"$DIR/output" 2>&1
    local code=$?
    grep '^not ok' "$DIR/output"
    return "$code"
}
export RACES=$((RACES / 4)) # two scripts, with two runs each
t "no destroyed key is used in a strict keyring that confirms each use" run tests/e2e/failover/strict_keyrings.sh
grep '^# strict' "$DIR/output"
t "no destroyed key is used in a strict keyring with leases" run tests/e2e/failover/strict_lease.sh
grep '^# lease' "$DIR/output"
t "the cluster simulation passes for every seed" run "$BUILD/ringkeep-sim" --seeds="$SEEDS" --first="${FIRST:-1000001}"
tail -n 1 "$DIR/output" | sed 's/^/# /'

# -- latency limits, which `make test` skips because its tests share the machine --
export JUDGE_SPEED=yes
for name in leader_handover worker_deaths multipart load_balancing; do
    t "$name meets its latency limits" run tests/e2e/*/"$name.sh"
    grep '^# ' "$DIR/output"
done
e2e_finish
