#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A repair of the store or the log lifts no tamper lock, and readmits no deleted member.
# shellcheck disable=SC2016
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/store_damage.sh
. "$here/tests/lib/store_damage.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
home=$DIR/m3
t "a cluster of three is up" up
t "a key is generated" make_key kept
bad_id=$(member_field m3 id)

damage_store() { halve "$(data)"; }
damage_log() { rm "$home"/raft/open-*; }
starts_with() { a_day_passes && "damage_$1" && start_member m3 && logs m3 "repairing this member ($1)"; }

# -- a tamper lock --
is_marked() { admin m1 --json tamper show | grep -F '"member": "m3"'; }
is_repaired() { is_tidy && [ ! -e "$home/raft/repairing" ] && digests_agree; }
is_locked() { shows m3 locked && is_marked && member_is m3 sealed && ! unseal m3 && member_is m3 sealed; }
t "root signals a tamper event at m3" machine m3 tamper signal lid
t "the cluster marks m3" wait_ok 20 "the mark" is_marked
for kind in store log; do
    t "the locked member stops" stop_member m3
    t "it starts with a damaged $kind" starts_with "$kind"
    t "its $kind is repaired" wait_ok 60 "the repair" is_repaired
    t "it is still locked after the repair of its $kind" is_locked
done
t "the HSM SO clears the event" as_so m3 tamper clear
t "the member serves again" is_whole

# -- a deleted member --
refusals() { grep -c 'the key belongs to no member' "$DIR/m1/log/ringkeepd.log"; }
is_refused() { [ "$(refusals)" -gt "$1" ]; }
is_outside() { prints_no '"m3"' admin m1 --json member list && ! member_is m3 authorized && no_match 'installed another' "$home/log/ringkeepd.log"; }
t "m3 stops" stop_member m3
t "m3 is deleted" admin m1 member delete m3 --po-pin-file "$(pin po)"
t "a key is generated without it" make_key later
t "m1 restarts, and forgets whom it has refused" eval 'restart m1 && becomes m1 authorized'
before=$(refusals)
t "the deleted member starts with a damaged log" starts_with log
t "its peers refuse it" wait_ok 20 "a refusal" is_refused "$before"
t "it is not readmitted" is_outside
t "it gets no log" test -d "$home/raft/repairing"
t "the deleted member stops" stop_member m3
t "m1 restarts again" eval 'restart m1 && becomes m1 authorized'
before=$(refusals)
t "the deleted member starts with a damaged store" starts_with store
t "its peers refuse it again" wait_ok 20 "a refusal" is_refused "$before"
t "it is still not readmitted" is_outside
t "it gets no state" test -e "$(store_of)/DAMAGED"
e2e_finish
