#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Edits the Raft log, term, vote and snapshot of a stopped member and repairs all checksums, as an attacker with disk
# access could. The log has no MAC, so detection relies on the other members (docs/internals/attack-tests.md, row
# 66).
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
edit=$(cd "$(dirname "$0")" && pwd)/raft_edit.py
for i in 1 2 3; do write_conf "m$i" "$i" "$(printf 'snapshot_threshold = 50\nsnapshot_trailing = 50')"; done
t "a cluster of three is up" up

is_level() { wait_ok 90 "$bad" member_is "$bad" authorized && digests_agree; }
aside() { rm -rf "${DIR:?}/kept" && cp -a "$DIR/$bad" "$DIR/kept"; }
put_back() { rm -rf "${DIR:?}/$bad" && mv "$DIR/kept" "$DIR/$bad"; }
# starts_not TEXT: the daemon of $bad says this each time, and is not there for long.
starts_not() { start_member "$bad"; wait_ok 60 "its refusal" log_has "$bad" "$1" && ! member_is "$bad" authorized; }

keys_until_snapshot() { for _ in $(seq 1 60); do make_key filler || return 1; [ "$(member_field "$bad" snapshot)" -gt 0 ] && return 0; done; return 1; }
bad=$(await_role follower)
t "logs are cut" keys_until_snapshot
t "all agree" digests_agree

# -- an entry -------------------------------------------------------------------------------
# The store is from before the entry, which is applied anew, as after a crash.
t "$bad is stopped" stop_member "$bad"
cp -a "$DIR/$bad/store" "$DIR/store.before"
start_member "$bad"
t "it comes back" is_level
t "a key is made" make_key victim
t "all have it" digests_agree
before=$(member_field "$bad" id)
edited() { stop_member "$bad" && rm -rf "${DIR:?}/$bad/store" && mv "$DIR/store.before" "$DIR/$bad/store" && "$edit" entry "$DIR/$bad/raft"; }
t "the key's entry is edited in the log of $bad, with right sums" edited
sound() { "$BUILD/ringkeep" check "$DIR/$bad"; }
t "nothing is wrong with the folder by itself" sound
start_member "$bad"
t "the others' digests find it out, and it stops" wait_ok 90 "the comparison" log_has "$bad" 'this member is stopping: its state at index [0-9]* differs from the majority'
t "it comes back with the others' state" is_level
t "under its own id" test "$(member_field "$bad" id)" = "$before"

# -- term and vote --------------------------------------------------------------------------
term=$(member_field "$bad" term)
forgets() { stop_member "$bad" && "$edit" term "$DIR/$bad/raft" $((term - 1)) 0; }
t "the term of $bad is set back, its vote taken out" forgets
known() { cat "$DIR"/m*/log/ringkeepd.log | grep "rollback detected on member $bad"; }
# On a busy machine it may hear of the present term before it has said what it has. That is seen by
# its vote alone, and harms nobody where it had given none: then once more.
found_out() {
    for _ in 1 2 3 4 5; do
        start_member "$bad"
        wait_ok 20 "quarantine" known && return 0
        retried "the rollback of the term was not detected"
        forgets || return 1
    done
    return 1
}
t "the others know better: it is in quarantine" found_out
t "it serves, and may vote in later terms only" is_level
t "$bad is stopped" stop_member "$bad"
aside
t "its term is set to the last there is" "$edit" term "$DIR/$bad/raft" 0xffffffffffffffff 0
t "it does not start" starts_not 'is implausibly high'
t "it is stopped" stop_member "$bad"
t "its disk is put back" put_back

# -- the snapshot ---------------------------------------------------------------------------
aside
t "its snapshot speaks of more than there is" "$edit" snapshot "$DIR/$bad/raft" 1000000
t "it does not start" starts_not 'not a Ringkeep manifest\|is behind the log'
t "it is stopped" stop_member "$bad"
t "its disk is put back" put_back
start_member "$bad"
t "it serves again, and all agree" is_level
t "keys are made" make_key after
e2e_finish
