#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Damages one member's copy of the state. The others detect it; the member stops and then rejoins under the same id
# with their state, unnoticed by clients. If no majority agrees on the state, all members report this and refuse
# writes.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

breaks() { "$BUILD/tests/standalone/store_breaker" "$DIR/$1/store" "$2"; }
copy_of() { # copy_of MEMBER: prints the health of MEMBER's state, as m1 (or $WHERE) reports it
    admin "${WHERE:-m1}" --json status | python3 -c '
import json, sys
print(next(r["copy"] for r in json.load(sys.stdin)["rows"] if r["name"] == sys.argv[1]))' "$1"
}
copy_is() { [ "$(copy_of "$1")" = "$2" ]; }

while_making true
bad=$(await_role follower)
first=$bad
before=$(member_field "$bad" id)
damage() { stop_member "$bad" && breaks "$bad" apply && start_member "$bad" && wait_ok 60 "it says so" log_has "$bad" 'differs from the majority' && wait_ok 90 "$bad" member_is "$bad" authorized; }
t "a follower with one diverged object recovers, and no key creation fails" while_making damage
t "the diverged follower logs why it stopped" logs "$bad" 'this member is stopping: its state at index [0-9]* differs from the majority'
t "the diverged follower installs another member's state" logs "$bad" "installed another member's state"
t "the repaired follower keeps its id" test "$(member_field "$bad" id)" = "$before"
t "status shows the repaired state as consistent" wait_ok 20 "sound" copy_is "$bad" sound
t "digests agree" digests_agree
t "no DAMAGED marker is left after the repair" prints_nothing find "$DIR/$bad/store" -name DAMAGED

# -- no majority -----------------------------------------------------------------------------
third=$bad # just repaired, so another member is damaged next
bad=$(for m in $(members); do [ "$m" = "$third" ] || echo "$m"; done | head -n 1)
one=$(for m in $(members); do [ "$m" = "$bad" ] || [ "$m" = "$third" ] || echo "$m"; done)
part() { stop_member "$bad" && breaks "$bad" apply && stop_member "$third" && start_member "$bad"; }
t "one member is down when another restarts with a diverged state" part
in_doubt() { local m; for m in "$one" "$bad"; do WHERE=$m copy_is "$m" 'in doubt' || return 1; done; } # either one may be the leader
t "the two running members report that they have diverged" wait_ok 60 "doubt" in_doubt
refused() { ! client key create demo --type ec:P-256 --label doubtful --pin-file "$(pin demo)" >"$DIR/out" 2>&1 && grep -q 'DOUBT\|states have diverged' "$DIR/out"; }
t "writes are refused while the states have diverged" refused
start_member "$third"
t "the third member breaks the tie, and all serve again" wait_ok 120 "all" all_authorized
t "digests agree after the tie is broken" digests_agree
t "keys can be created again" while_making true

# -- bit rot: the stored digest misses it, and the scrub finds it --
rot_ends='this member is stopping: 1 rows of its state are damaged, the digest of the rows does not match the stored digest'
rots() { # the member may keep serving until the others have a quorum without it
    stop_member "$one" && breaks "$one" frame && start_member "$one" &&
        wait_ok 90 "it says so" log_has "$one" 'damaged row in the store: objects' &&
        wait_ok 90 "it ends" log_has "$one" "$rot_ends" && wait_ok 90 "$one" member_is "$one" authorized
}
t "a member detects bit rot and recovers, and no key creation fails" while_making rots
t "the member with bit rot installs another member's state" logs "$one" "installed another member's state"
scrubbed() { [ "$(member_field "$one" scrub)" = sound ]; }
t "the next scrub finds no damage" wait_ok 90 "a walk" scrubbed
t "digests agree after the bit rot is repaired" digests_agree

# -- damage twice in one day suggests faulty hardware --
bad=$first
again() { stop_member "$one" && stop_member "$bad" && breaks "$bad" frame && start_member "$bad"; }
t "a member is damaged a second time while another is down" again
t "the damaged member keeps running while the quorum needs it" wait_ok 60 "it says so" log_has "$bad" 'it refuses clients until it has another'
start_member "$one"
t "the damaged member stops once the other member is back" wait_ok 60 "it is down" no_daemon "$bad"
t "the twice-damaged member advises testing the machine" logs "$bad" 'will not be restarted: .*test this machine'
by_hand() { stop_member "$bad" && start_member "$bad"; }
t "the twice-damaged member is started manually" by_hand
t "the twice-damaged member recovers after a manual start" wait_ok 90 "$bad" member_is "$bad" authorized
t "digests agree again" digests_agree

# -- ringkeep check on a stopped member's directory --
checks() { # checks CODE TEXT: runs ringkeep check on member $first
    "$BUILD/ringkeep" --json check "$DIR/$first" >"$DIR/out" 2>&1
    [ $? -eq "$1" ] && python3 -m json.tool <"$DIR/out" >/dev/null && grep -q -- "$2" "$DIR/out"
}
t "check refuses a running member" checks 3 'stop the member first'
as_shown() { # retries, because a periodic task may write between status and the stop
    local shown
    for _ in 1 2 3; do
        shown=$(member_field "$first" digest) && stop_member "$first" && checks 0 "$shown" && return 0
        retried "the offline check did not confirm the digest that status showed"
        start_member "$first" && wait_ok 60 "$first" member_is "$first" authorized && digests_agree || return 1
    done
    return 1
}
t "check passes on a stopped member and prints the digest that status showed" as_shown
cp -a "$DIR/$first" "$DIR/kept"
breaks "$first" frame
t "check names the table of a row with a damaged header" checks 1 'damaged row: objects'
rm -rf "${DIR:?}/$first" && cp -a "$DIR/kept" "$DIR/$first"
breaks "$first" rot
t "check detects a damaged sealed section by the digest" checks 1 'the digest of the rows does not match the stored digest'
rm -rf "${DIR:?}/$first" && cp -a "$DIR/kept" "$DIR/$first"
newest=$(find "$DIR/$first/raft" -name 'open-*' -size +0 | sort -V | head -n 1)
flip_byte "$newest" 2000
t "check names a damaged Raft log segment" checks 1 "raft: $(basename "$newest")"
rm -rf "${DIR:?}/$first" && cp -a "$DIR/kept" "$DIR/$first"
flip_byte "$DIR/$first/core/state.0" 1
t "check detects a damaged core state file" checks 1 'core: state.0'
rm -rf "${DIR:?}/$first" && mv "$DIR/kept" "$DIR/$first"
t "check passes on the undamaged copy" checks 0 sound
start_member "$first"
t "the member serves again after the offline checks" wait_ok 60 "$first" member_is "$first" authorized

e2e_finish
