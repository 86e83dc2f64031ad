#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Removes a running leader and a dead member, each during key creation; the other members refuse them immediately. A
# dead member is replaced under a new id, and a wiped member cannot return under its old id.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail

po() { admin "$@" --po-pin-file "$(pin po)"; }
field_of() { # OBSERVER MEMBER FIELD: prints MEMBER's field from OBSERVER's status
    admin "$1" --json status | python3 -c '
import json, sys
print(next((r[sys.argv[2]] for r in json.load(sys.stdin)["rows"] if r["name"] == sys.argv[1]), "none"))' "$2" "$3"
}
others() { local m; for m in m1 m2 m3; do [ "$m" = "$1" ] || echo "$m"; done; }
first=$(await_role leader)
second=$(others "$first" | head -n 1)
third=$(others "$first" | tail -n 1)

# -- refusals --
t "a member cannot remove itself" refused_text 1 'cannot remove itself' po "$first" member remove "$first"
t "member remove refuses an unknown name" refused_text 5 'member list' po "$first" member remove m9
t "member delete refuses a running member" refused_text 1 'member remove' po "$first" member delete "$second"
t "member remove requires the PO's password" refused_text 4 . admin "$second" member remove "$third" --po-pin-file "$(pin co)"
t "three members still vote after the refusals" voters "$first" 3

# -- removing the running leader --
maker_begin
t "the running leader is removed" po "$second" member remove "$first"
gone() { [ "$(field_of "$1" "$2" name)" = none ]; }
t "the next command does not find the removed member" refused_text 5 'member list' admin "$second" member show "$first"
t "status does not list the removed member" gone "$second" "$first"
erased() { admin "$1" status --verbose | tee /dev/stderr | grep -q 'removed from the cluster'; }
t "the removed member reports its removal" wait_ok 10 "erased" erased "$first"
maker_more 50
maker_end
t "no key creation fails during the leader's removal" maker_succeeded
t "both remaining members vote" wait_ok 20 "two voters" voters "$second" 2
sealed_for_good() { sleep 4; reports_no_smk "$1"; }
t "the removed member cannot obtain the SMK" sealed_for_good "$first"

# -- replaced under a new id -------------------------------------------------------------
t "the removed member stops" stop_member "$first"
old_id=$(member_field "$second" cluster_id)
wipe() { rm -rf "${DIR:?}/$1/store" "${DIR:?}/$1/raft"; start_member "$1"; wait_for 20 "$1 up" member_is "$1" initialised; }
t "the removed member restarts with an empty store" wipe "$first"
join_again() { # like join_member, but does not wait for authorization
    local token
    token=$(admin "$second" --json member invite --po-pin-file "$(pin po)" | json 'd["token"]') &&
        admin "$first" member join "$token" --so-pin-file "$(pin "so-$first")" --domain-pin-file "$(pin domain)"
}
t "a removed member cannot join under its old id" refused_text 1 . join_again
zeroize() { admin "$1" hsm zeroize zeroize --so-pin-file "$(pin "so-$1")"; }
t "the removed member's core is zeroized" zeroize "$first"
t "the zeroized member joins under a new id" join_member "$first" "$second"
t "the rejoined member has the original cluster id" test "$old_id" = "$(member_field "$first" cluster_id)"
t "three members vote after the rejoin" wait_ok 30 "three voters" voters "$second" 3
t "all members have the same state digest" digests_agree

# -- new addresses -----------------------------------------------------------------------
moved=$third
move() {
    local conf=$DIR/$moved/ringkeepd.conf
    awk -F: -v OFS=: '/^(client|peer|admin) = / { $2 += 500 } 1' "$conf" >"$DIR/conf" && stop_member "$moved" && cat "$DIR/conf" >"$conf" &&
        start_member "$moved" && wait_ok 60 "$moved back" member_is "$moved" authorized
}
t "a member gets new addresses in its configuration" move
now_at() { [ "$(field_of "$second" "$moved" address)" = "$(sed -n 's/^client = //p' "$DIR/$moved/ringkeepd.conf")" ] && [ "$(field_of "$second" "$moved" alive)" = yes ]; }
t "a peer learns the member's new address" wait_ok 30 "the new address" now_at
clients_at "$moved"
at_new() { "$BUILD/ringkeep" --config "$(at "$moved")" key list demo --pin-file "$(pin demo)"; }
t "a client is served at the new address" retry_ok 30 "served" at_new

# -- deleting a dead member --
dead=$(await_role leader)
rest=$(others "$dead" | head -n 1)
t "the leader is stopped" stop_member "$dead"
silent() { [ "$(field_of "$rest" "$dead" alive)" = no ]; }
t "a peer reports the stopped leader as not alive" wait_ok 20 "silent" silent
t "member remove of a dead member suggests member delete" refused_text 1 'the member is not responding: start it.*member delete' po "$rest" member remove "$dead"
t "the dead member is deleted" po "$rest" member delete "$dead"
t "the next command does not find the deleted member" refused_text 5 'member list' admin "$rest" member show "$dead"
t "both members vote after the deletion" wait_ok 20 "two voters" voters "$rest" 2
start_member "$dead"
t "a peer refuses the deleted member's key when it restarts" wait_ok 20 "refused" log_has "$rest" 'the key belongs to no member'
t "the deleted member stays sealed" sealed_for_good "$dead"
t "status does not list the deleted member" gone "$rest" "$dead"
t "the remaining members serve clients" client key list demo --pin-file "$(pin demo)"

# -- from two members to one --
lead=$(await_role leader)
last=$(others "$lead" | grep -vx "$dead")
t "the leader of two stops" stop_member "$lead"
t "status at the other names the way out" wait_ok 20 "the advice" status_has "$last" 'if that is lost, recover the cluster'
t "member delete of a dead half of a pair names the way out" refused_text 3 'cluster recover' po "$last" member delete "$lead"
start_member "$lead"
t "the other is unsealed again" wait_ok 60 "$lead" member_is "$lead" authorized
t "the pair writes again" retry_ok 60 "a key" make_key paired
lead=$(await_role leader)
last=$(others "$lead" | grep -vx "$dead")
t "the leader of two is expelled" po "$last" member remove "$lead" --for-cause
t "it stops" stop_member "$lead"
t "the last member commits alone" po "$last" member invite
e2e_finish
