#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Edits the Raft log, term, vote and snapshot of a stopped member and repairs all checksums, as an attacker with disk
# access could. The log has no MAC, so detection relies on the other members (attack 66).
# Edited sealed data fails to open, but Raft's files have only checksums. A changed entry causes divergence and a
# state transfer, and a lowered term or vote causes rollback quarantine. An implausible term, or a snapshot newer than
# the store, is repaired. The same edit on a majority, or a sole member, is undetected.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
edit=$(cd "$(dirname "$0")" && pwd)/raft_edit.py
for i in 1 2 3; do write_conf "m$i" "$i" "$(printf 'snapshot_threshold = 50\nsnapshot_trailing = 50')"; done
t "a cluster of three is up" up

is_level() { wait_ok 90 "$bad" member_is "$bad" authorized && digests_agree; }
# repairs TEXT: starts $bad, which must log TEXT and then agree with the others.
repairs() { start_member "$bad"; wait_ok 60 "its finding" log_has "$bad" "$1" && is_level; }

keys_until_snapshot() { for _ in $(seq 1 60); do make_key "filler-$SRANDOM" || return 1; [ "$(member_field "$bad" snapshot)" -gt 0 ] && return 0; done; return 1; }
bad=$(await_role follower)
t "keys are created until the follower takes a snapshot" keys_until_snapshot
t "all members agree on the state digest" digests_agree

# -- a log entry --
# The store is rolled back to before the entry, so that the edited entry is applied again, as after a crash.
t "$bad is stopped" stop_member "$bad"
cp -a "$DIR/$bad/store" "$DIR/store.before"
start_member "$bad"
t "$bad restarts and catches up" is_level
t "a key is made" make_key victim
t "all members have the new key" digests_agree
before=$(member_field "$bad" id)
edited() { stop_member "$bad" && rm -rf "${DIR:?}/$bad/store" && mv "$DIR/store.before" "$DIR/$bad/store" && "$edit" entry "$DIR/$bad/raft"; }
t "the key's entry is edited in the log of $bad, with valid checksums" edited
sound() { "$BUILD/ringkeep" check "$DIR/$bad"; }
t "the offline check cannot detect the edited entry" sound
start_member "$bad"
t "comparing digests exposes the edit, and the member stops" wait_ok 90 "the comparison" log_has "$bad" 'this member is stopping: its state at index [0-9]* differs from the majority'
t "the member recovers with the majority's state" is_level
t "the recovered member keeps its id" test "$(member_field "$bad" id)" = "$before"

# -- term and vote --------------------------------------------------------------------------
term=$(member_field "$bad" term)
forgets() { stop_member "$bad" && "$edit" term "$DIR/$bad/raft" $((term - 1)) 0; }
t "the term of $bad is lowered and its vote erased" forgets
known() { cat "$DIR"/m*/log/ringkeepd.log | grep "rollback detected on member $bad"; }
# On a busy machine the member may learn the current term before it reports its own. Then only an erased vote reveals
# the rollback. If it had not voted, the rollback is harmless and undetected, so try again.
found_out() {
    for _ in 1 2 3 4 5; do
        start_member "$bad"
        wait_ok 20 "quarantine" known && return 0
        retried "the rollback of the term was not detected"
        forgets || return 1
    done
    return 1
}
t "the rolled-back term is detected" found_out
t "the rolled-back member serves again and agrees with the others" is_level
t "$bad is stopped" stop_member "$bad"
t "the term of $bad is set to the maximum" "$edit" term "$DIR/$bad/raft" 0xffffffffffffffff 0
t "an implausibly high term is detected and repaired" repairs 'is implausibly high'
t "the implausible term has not spread" test "$(member_field "$bad" term)" -lt 1000

# -- the snapshot ---------------------------------------------------------------------------
t "$bad is stopped again" stop_member "$bad"
t "the snapshot's index is raised beyond the store" "$edit" snapshot "$DIR/$bad/raft" 1000000
t "an edited snapshot is detected and repaired" repairs 'not a Ringkeep manifest'
t "keys are made" make_key after
e2e_finish
