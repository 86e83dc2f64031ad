#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make chaos SECONDS=n [SEED=x] [MEMBERS=3]`: runs a cluster of real processes under faults generated from SEED,
# with clients that record every call. As root, each member gets a network namespace on a bridge that is private to
# this run. Otherwise all members use loopback, without network faults. Exits 1 on a violation and prints the seed;
# exits 3 if porcupine is unavailable and everything else passed. CI runs the short form,
# tests/e2e/raft/chaos_short.sh, for which CHAOS_SAVE names where the run's record is saved.
#
# - nemesis.py kills, pauses and partitions. daemon_faults.c is linked in to break disk and clock, since preloading
#   misses libraft's writes.
# - inject.py then adds faults that last: one-way cuts, a full disk and a copied member. LASTING=a,b or LASTING=none
#   selects them. Through all faults, each member has long-running readers, whose history tests/lib/history.py checks.
# - chaos_client.c records each call's start, end and outcome. An unanswered write may apply later or never.
# - check.py finds lost or duplicated objects, and uses after the client (if strict, anyone) learned of a destroy.
#   porcupine checks each object's history.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
network=no
if [ "$(id -u)" -eq 0 ]; then
    if [ -z "${CHAOS_ISOLATED:-}" ]; then
        # Build the checker now, while its Go module can still be downloaded. A failure is reported later.
        tests/chaos/porcupine.sh build >/dev/null || true
        CHAOS_ISOLATED=1 exec unshare -n -m -- bash -c 'ip link set lo up; exec "$0"' "$PWD/tests/chaos/run.sh"
    fi
    network=yes
fi
promise_factor=${WAIT_FACTOR:-1} # the promised times are stretched only on request, as by CI
. tests/lib/e2e.sh
# shellcheck source=tests/chaos/members.sh
. "$here/tests/chaos/members.sh"
SECONDS_OF_FAULTS=${CHAOS_SECONDS:-60} SEED=${SEED:-$RANDOM} MEMBERS=${MEMBERS:-3}
BIN=$BUILD/tests/chaos/bin
export BIN MEMBERS
chaos=$here/tests/chaos
holders=() clients=()
end_run() {
    local pid died=
    if [ -n "${nemesis:-}" ] && kill "$nemesis" 2>/dev/null; then wait "$nemesis"; fi # lets it undo its faults
    for pid in "${clients[@]}"; do kill "$pid" 2>/dev/null; done
    "$here/deploy/down.sh" >/dev/null 2>&1
    deaths_end "$DIR" || died=yes
    [ -z "$died" ] || grep -a -B 6 -A 30 -E 'Assertion|ERROR: \w+Sanitizer|runtime error|free\(\)|corrupt' "$DIR"/m*/log/*.log # the members' disks are about to go
    [ ${#holders[@]} -eq 0 ] || kill "${holders[@]}" 2>/dev/null
    for m in $(members); do mountpoint -q "$DIR/$m" && umount -l "$DIR/$m"; done
    if [ -n "${KEEP:-}" ]; then echo "kept $DIR"; else rm -rf "$DIR"; fi
    [ -z "$died" ] || exit 1
}
trap end_run EXIT
trap 'trap "" TERM; exit 143' TERM # timeout(1) signals twice; the second signal must not interrupt end_run
die() { echo "error: $*"; echo "seed $SEED"; exit 1; }

spent() { printf '  %s: %d s\n' "$1" $((SECONDS - since)) && since=$SECONDS; }
since=$SECONDS

# -- the network and the members ---------------------------------------------------------
make_network() {
    local i pid
    ip link add chaos type bridge && ip address add 10.77.0.254/24 dev chaos && ip link set chaos up || return 1
    for i in $(seq 1 "$MEMBERS"); do
        unshare -n sleep $((SECONDS_OF_FAULTS + 3600)) &
        pid=$!
        holders+=("$pid")
        until [ "$(readlink "/proc/$pid/ns/net")" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.02; done
        ip link add "port$i" type veth peer name eth0 netns "$pid" && ip link set "port$i" master chaos up || return 1
        nsenter -t "$pid" -n ip link set lo up && nsenter -t "$pid" -n ip address add "10.77.0.$i/24" dev eth0 &&
            nsenter -t "$pid" -n ip link set eth0 up || return 1
    done
}
add_keyring() { # LABEL CLIENT...
    local first=$DIR/secrets/$1-first.pin name
    (umask 077 && for f in "$first" "$(pin "$1")"; do head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$f"; done)
    admin m1 keyring create "$1" --co-pin-file "$(pin co)" --password-pin-file "$first" || return 1
    for name in demo-client "${@:2}"; do admin m1 keyring assign "$1" "$name" --po-pin-file "$(pin po)" || return 1; done
    client keyring password "$1" --pin-file "$first" --new-pin-file "$(pin "$1")"
}
# The keyring `other` is strict. The seed's parity selects leases or confirmation of each use.
more_keyrings() {
    local m readers=()
    for m in $(members); do client_at "$m" && readers+=("at-$m") || return 1; done
    add_keyring observed "${readers[@]}" && add_keyring other &&
        client policy set --keyring other --pin-file "$(pin other)" --policy "strict=$((SEED % 2 + 1))"
}
chmod 0711 "$DIR"
[ "$network" = no ] || make_network || die "no network namespaces"
[ "$network" = yes ] || echo "not root: on loopback, without the faults of the network"
echo "chaos: $MEMBERS members, $SECONDS_OF_FAULTS s of faults, seed $SEED"
for i in $(seq 1 "$MEMBERS"); do
    [ "$network" = yes ] && mount_disk "$i" 2>/dev/null || { echo "no disks of their own for the members: a full disk is ENOSPC from the test's daemon" && break; }
done
for i in $(seq 1 "$MEMBERS"); do begin_member "$i" "${holders[i - 1]:-}" || die "m$i does not start"; done
"$here/deploy/up.sh" >"$DIR/up.log" 2>&1 || { tail -n 5 "$DIR/up.log"; die "no cluster"; }
more_keyrings >"$DIR/up.log" 2>&1 || { tail -n 5 "$DIR/up.log"; die "no further keyrings"; }
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

spent "the cluster is up"

# -- load and faults -----------------------------------------------------------------------
(cd "$DIR" && APPLICATION_PRELOAD=$(foreign printenv LD_PRELOAD) WAIT_FACTOR=$promise_factor PYTHONPATH=$here/tests/lifecycle:$here/tests/lib \
    exec python3 -Bu "$here/tests/chaos/inject.py" "$SEED" "$SECONDS_OF_FAULTS" "${LASTING:-all}" "${holders[@]}") &
nemesis=$!
has_begun() { [ -e "$DIR/events" ] || ! kill -0 "$nemesis"; }
wait_ok 60 "the readers" has_begun && [ -e "$DIR/events" ] || die "the faults do not begin"
# These clients begin before the first short fault and end after the last.
mkdir "$DIR/history"
load() { # load NAME KEYRING
    "$BUILD/tests/chaos/chaos_client" "$RINGKEEP_CONF" "$2" "$(pin "$2")" $((SECONDS_OF_FAULTS + 5)) "$SEED" "$1" >"$DIR/history/$1" 2>>"$DIR/clients.log" &
    clients+=($!)
}
load a demo
load b demo
load c other
load d other
for part in $(seq 10 10 "$SECONDS_OF_FAULTS"); do
    for _ in $(seq 1 100); do kill -0 "$nemesis" 2>/dev/null && sleep 0.1; done
    echo "  $part s: $(grep -hc '"op":"\(create\|set\|destroy\)".*"r":"ok"' "$DIR"/history/* | awk "{n += \$1} END {print n + 0}") writes, $(grep -c '"kind": "[^h]' "$DIR/events") faults"
done
failed=0
wait "$nemesis" || failed=1
for pid in "${clients[@]}"; do wait "$pid" || { cat "$DIR/clients.log"; echo "error: a client failed"; failed=1; }; done

spent "faults"

# -- final state --
wait_ok 60 "all members to serve" all_authorized || { echo "error: a member does not come back by itself"; failed=1; }
digests_agree >"$DIR/digests" || { cat "$DIR/digests"; echo "error: the digests differ"; failed=1; }
for m in $(members); do
    for k in demo other; do admin "$m" --json objects "$k" >"$DIR/objects.$m.$k" || { echo "error: no objects of $m"; failed=1; }; done
done
# The scan is retried, because a member killed during a login refuses that role's logins for LIMIT_RESERVATION_S.
scan() { "$BUILD/tests/chaos/chaos_client" "$RINGKEEP_CONF" "$1" "$(pin "$1")" 0 1 scan >"$DIR/scan.$1" 2>"$DIR/scan.log" && grep -q '"op":"scanned".*"r":"ok"' "$DIR/scan.$1"; }
for k in demo other; do
    retry_ok 100 "the list of $k" scan "$k" || { cat "$DIR/scan.log" "$DIR/scan.$k"; echo "error: no list of $k"; failed=1; }
done
spent "after the faults"
python3 "$chaos/check.py" "$DIR" c d || failed=1
porcupine=0
"$chaos/porcupine.sh" "$DIR/history.json"
case $? in 0) ;; 3) porcupine=3 ;; *) failed=1 ;; esac
[ -z "${CHAOS_SAVE:-}" ] || { mkdir -p "$CHAOS_SAVE" && cp -r "$DIR"/{history,history.json,events,scan.*,objects.*} "$CHAOS_SAVE"; }
cat "$DIR/last"
[ "$failed" -eq 0 ] || { echo "failed; again with: make chaos SECONDS=$SECONDS_OF_FAULTS SEED=$SEED MEMBERS=$MEMBERS LASTING=${LASTING:-all}"; exit 1; }
exit "$porcupine"
