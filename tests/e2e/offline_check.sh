#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Damages one member's copy of the state. The others detect it; the member stops and then rejoins under the same id
# with their state, unnoticed by clients. If no majority agrees on the state, all members report this and refuse
# writes.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

breaks() { "$BUILD/tests/standalone/store_breaker" "$DIR/$1/store" "$2"; }
copy_of() { # copy_of MEMBER: what m1 (or WHERE) shows of its copy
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
t "one object differs at a follower: it comes back, and no creation fails meanwhile" while_making damage
t "it says that it ended, and why" logs "$bad" 'this member is stopping: its state at index [0-9]* differs from the majority'
t "it installed another member's state" logs "$bad" "installed another member's state"
t "it has its own id still" test "$(member_field "$bad" id)" = "$before"
t "all show its copy as sound" wait_ok 20 "sound" copy_is "$bad" sound
t "digests agree" digests_agree
t "nothing is left of the old state" prints_nothing find "$DIR/$bad/store" -name DAMAGED

# -- no majority -----------------------------------------------------------------------------
third=$bad # whose copy is new; another one breaks now
bad=$(for m in $(members); do [ "$m" = "$third" ] || echo "$m"; done | head -n 1)
one=$(for m in $(members); do [ "$m" = "$bad" ] || [ "$m" = "$third" ] || echo "$m"; done)
part() { stop_member "$bad" && breaks "$bad" apply && stop_member "$third" && start_member "$bad"; }
t "one is down when another comes back damaged" part
in_doubt() { local m; for m in "$one" "$bad"; do WHERE=$m copy_is "$m" 'in doubt' || return 1; done; } # either may lead
t "the two that are left say that they differ" wait_ok 60 "doubt" in_doubt
refused() { ! client key generate demo --type ec:P-256 --label doubtful --pin-file "$(pin demo)" >"$DIR/out" 2>&1 && grep -q 'DOUBT\|states have diverged' "$DIR/out"; }
t "writes are suspended" refused
start_member "$third"
t "the third decides: all serve again" wait_ok 120 "all" all_authorized
t "digests agree at last" digests_agree
t "keys are made" while_making true

# -- bit rot: no digest that is kept knows, the walk over the store does ------------------------
rot_ends='this member is stopping: 1 rows of its state are damaged, the digest of the rows does not match the stored digest'
rots() { # it may serve on for some seconds first, until the others suffice without it
    stop_member "$one" && breaks "$one" frame && start_member "$one" &&
        wait_ok 90 "it says so" log_has "$one" 'damaged row in the store: objects' &&
        wait_ok 90 "it ends" log_has "$one" "$rot_ends" && wait_ok 90 "$one" member_is "$one" authorized
}
t "a byte rots in the file of the third: it is found and comes back, and no creation fails meanwhile" while_making rots
t "it took over a sound state" logs "$one" "installed another member's state"
scrubbed() { [ "$(member_field "$one" scrub)" = sound ]; }
t "the next walk finds nothing" wait_ok 90 "a walk" scrubbed
t "digests agree still" digests_agree

# -- twice in a day: the machine is to blame ------------------------------------------------
bad=$first
again() { stop_member "$one" && stop_member "$bad" && breaks "$bad" frame && start_member "$bad"; }
t "damaged again while another member is down" again
t "it serves on, since it is needed" wait_ok 60 "it says so" log_has "$bad" 'it keeps serving until the other members have a quorum'
start_member "$one"
t "it goes when the other is back, and stays down" wait_ok 60 "it is down" no_daemon "$bad"
t "and says what to do" logs "$bad" 'will not be restarted: .*test this machine'
by_hand() { stop_member "$bad" && start_member "$bad"; }
t "it is started by hand" by_hand
t "started by hand it comes back the same way" wait_ok 90 "$bad" member_is "$bad" authorized
t "digests agree again" digests_agree

# -- ringkeep check: the folders of a member that does not run ------------------------------------
checks() { # checks CODE WORD: of the member $first
    "$BUILD/ringkeep" --json check "$DIR/$first" >"$DIR/out" 2>&1
    [ $? -eq "$1" ] && python3 -m json.tool <"$DIR/out" >/dev/null && grep -q -- "$2" "$DIR/out"
}
t "a member that runs is not checked" checks 3 'stop the member first'
as_shown() { # a member's own duties write now and then, also between the two
    local shown
    for _ in 1 2 3; do
        shown=$(member_field "$first" digest) && stop_member "$first" && checks 0 "$shown" && return 0
        retried "the offline check did not confirm the digest that status showed"
        start_member "$first" && wait_ok 60 "$first" member_is "$first" authorized && digests_agree || return 1
    done
    return 1
}
t "one that was stopped is sound, with the digest that status showed" as_shown
cp -a "$DIR/$first" "$DIR/kept"
breaks "$first" frame
t "a byte in a head: the row is named" checks 1 'damaged row: objects'
rm -rf "${DIR:?}/$first" && cp -a "$DIR/kept" "$DIR/$first"
breaks "$first" rot
t "a byte in a sealed part: the digest" checks 1 'the digest of the rows does not match the stored digest'
rm -rf "${DIR:?}/$first" && cp -a "$DIR/kept" "$DIR/$first"
newest=$(find "$DIR/$first/raft" -name 'open-*' -size +0 | sort -V | head -n 1)
flip_byte "$newest" 2000
t "a byte in the log: the segment" checks 1 "raft: $(basename "$newest")"
rm -rf "${DIR:?}/$first" && cp -a "$DIR/kept" "$DIR/$first"
flip_byte "$DIR/$first/core/state.0" 1
t "a byte in the core's state" checks 1 'core: state.0'
rm -rf "${DIR:?}/$first" && mv "$DIR/kept" "$DIR/$first"
t "nothing was changed by looking" checks 0 sound
start_member "$first"
t "it serves again" wait_ok 60 "$first" member_is "$first" authorized

e2e_finish
