#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Edits the Raft log, term, vote and snapshot of a stopped member and repairs all checksums, as an attacker with disk
# access could. The log has no MAC, so detection relies on the other members (attack 66).
# Edited sealed data fails to open, but Raft's files have only checksums. A changed entry causes divergence and a
# state transfer, and a lowered term or vote causes rollback quarantine. An implausible term, or a snapshot newer than
# the store, does not load. The same edit on a majority, or a sole member, is undetected.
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
# starts_not TEXT: starts $bad, which must log TEXT and must not become authorized.
starts_not() { start_member "$bad"; wait_ok 60 "its refusal" log_has "$bad" "$1" && ! member_is "$bad" authorized; }

keys_until_snapshot() { for _ in $(seq 1 60); do make_key filler || return 1; [ "$(member_field "$bad" snapshot)" -gt 0 ] && return 0; done; return 1; }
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
aside
t "the term of $bad is set to the maximum" "$edit" term "$DIR/$bad/raft" 0xffffffffffffffff 0
t "a member with an implausibly high term refuses to start" starts_not 'is implausibly high'
t "$bad is stopped after the refusal" stop_member "$bad"
t "the unedited disk of $bad is restored" put_back

# -- the snapshot ---------------------------------------------------------------------------
aside
t "the snapshot's index is raised beyond the store" "$edit" snapshot "$DIR/$bad/raft" 1000000
t "a member with an edited snapshot refuses to start" starts_not 'not a Ringkeep manifest\|is behind the log'
t "$bad is stopped after the second refusal" stop_member "$bad"
t "the unedited disk of $bad is restored again" put_back
start_member "$bad"
t "$bad serves again, and all digests agree" is_level
t "keys are made" make_key after
e2e_finish
