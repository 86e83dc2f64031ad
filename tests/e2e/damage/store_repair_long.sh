#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each kind of damage to store/ and tls/, on a stopped and on a running member, and the cases that need an operator.
# shellcheck disable=SC2016
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
# shellcheck source=tests/lib/store_damage.sh
. "$here/tests/lib/store_damage.sh"
for i in 1 2 3; do write_conf "m$i" "$i" "$(printf 'snapshot_threshold = 20\nsnapshot_trailing = 20')"; done
t "a cluster of three is up" up
bad_id=$(member_field "$bad" id)
home=$DIR/$bad

# -- a stopped member --
keep_copy() { stop_member "$bad" && cp -a "$home/store" "$DIR/older" && start_member "$bad" && is_whole; }
t "a copy of the store is kept" keep_copy
applied=$(member_field "$bad" applied)
has_snapshot() { [ "$(member_field "$bad" snapshot)" -gt $((applied + 3)) ]; }
another_key() { make_key "filler-$SRANDOM"; }
t "the member takes a later snapshot" repeat_until 90 "a snapshot" has_snapshot another_key
t "a store behind the snapshot is replaced" heals 'the Raft snapshot needs' eval 'rm -r "$home/store" && mv "$DIR/older" "$home/store"'
t "a deleted store/ is replaced" heals 'store: .* lost' rm -r "$home/store"
t "a member that has lost store and log is repaired" heals 'the file is missing' eval 'rm "$(data)" "$home"/raft/{metadata*,snapshot-*,open-*}'
t "an empty file is replaced" heals 'the file is empty' eval ': >"$(data)"'
t "a store with a zeroed meta page is replaced" heals 'no valid meta page' eval 'dd if=/dev/zero of="$(data)" bs=512 count=1 conv=notrunc'
t "a store with a damaged member row is replaced" heals 'digest of the rows' eval 'flip_in "$(data)" "$(member_field m1 id)" 3'
t "an older CURRENT is corrected" heals 'CURRENT does not name' eval 'echo 1 >"$home/store/CURRENT"'
t "a damaged identity row is corrected" heals "record of this member's identity" eval 'flip_in "$(data)" "$(text local.cluster.self)" 40'
spoil_small_files() { flip_byte "$home/raft/identity" 50 && head -c 5000 /dev/urandom >"$(store_of)/lock.mdb" && echo x >"$home/store/LAST_DAMAGE"; }
t "a damaged identity file, lock file and time do no harm" heals 'raft: identity is damaged' spoil_small_files
t "the identity file has two equal copies again" cmp "$home/raft/identity" "$home/store/identity"
t "missing TLS files are replaced" heals 'member.key is missing' rm "$home"/tls/{member.key,member.crt,server.crt}

# -- a running member --
survives() { # survives TEXT COMMAND...
    a_day_passes && may_crash && "${@:2}" && repeat_until 60 "the repair" "log_has $bad '$1'" another_key && is_whole
}
t "a store that is truncated under the member is replaced" survives "installed another" eval 'truncate -s 8192 "$(data)"'
t "a store that is deleted under the member is saved" survives 'started as member' rm -r "$home/store"
t "a lock file that is zeroed under the member is rebuilt" survives 'started as member' eval 'dd if=/dev/zero of="$(store_of)/lock.mdb" bs=4096 count=1 conv=notrunc'

# -- the operator is needed --
t "the store is damaged once" heals 'the file is missing' eval 'rm "$(data)"'
t "the store is damaged again" eval 'stop_member "$bad" && halve "$(data)"'
t "the member stays down" stays_down 'test this machine'
t "the damaged store is kept" test -s "$home/store/damaged.1/data.mdb"
t "the next start repairs it" eval 'stop_member "$bad" && start_member "$bad" && is_whole'

t "both copies of the member's key are lost" eval 'stop_member "$bad" && mv "$home/tls/member.key" "$DIR/key" && rm "$home/tls/member-spare.key"'
t "the check names the remedy" checks 1 'remedy: put tls/member.key back'
t "the member stays down without its key" stays_down 'put tls/member.key back'
t "no new key is made" test ! -e "$home/tls/member.key"
t "the member serves once the key is back" eval 'stop_member "$bad" && mv "$DIR/key" "$home/tls/member.key" && start_member "$bad" && is_whole'

po=(--po-pin-file "$(pin po)")
t "the member is deleted while it is down" eval 'stop_member "$bad" && a_day_passes && admin m1 member delete "$bad" "${po[@]}" && rm -r "$home/store"'
start_member "$bad"
t "the deleted member starts a repair" logs "$bad" 'started as member'
t "its peers refuse it" logs m1 'the key belongs to no member'
t "the deleted member gets no state" test -e "$(store_of)/DAMAGED"
t "the deleted member stops" stop_member "$bad"

bad=m1
t "one member is left" eval 'admin m1 member remove m2 "${po[@]}" && stop_member m2 && wait_ok 30 "one voter" voters m1 1 && stop_member m1'
halve "$(data)" && cp "$(data)" "$DIR/half"
t "the check advises a sole member to restore a backup" checks 1 'remedy: no other member has a copy'
t "the sole member stays down" stays_down 'backup restore'
t "the sole member keeps its file" cmp "$(data)" "$DIR/half"
e2e_finish
