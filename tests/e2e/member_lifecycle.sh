#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Removes a running leader and a dead member, each during key creation; the other members refuse them immediately. A
# dead member is replaced under a new id, and a wiped member cannot return under its old id.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
# shellcheck source=deploy/steps.sh
. "$here/deploy/steps.sh"
set +e +o pipefail

po() { admin "$@" --po-pin-file "$(pin po)"; }
field_of() { # field_of OBSERVER MEMBER FIELD: of the member's row
    admin "$1" --json status | python3 -c '
import json, sys
print(next((r[sys.argv[2]] for r in json.load(sys.stdin)["rows"] if r["name"] == sys.argv[1]), "none"))' "$2" "$3"
}
others() { local m; for m in m1 m2 m3; do [ "$m" = "$1" ] || echo "$m"; done; }
first=$(await_role leader)
second=$(others "$first" | head -n 1)
third=$(others "$first" | tail -n 1)

# -- what is refused ------------------------------------------------------------------
t "no member removes itself" refused_text 1 'cannot remove itself' po "$first" member remove "$first"
t "a name that no member has" refused_text 5 'member list' po "$first" member remove m9
t "a living member is not deleted" refused_text 1 'member remove' po "$first" member delete "$second"
t "without the PO nobody is removed" refused_text 4 . admin "$second" member remove "$third" --po-pin-file "$(pin co)"
t "three vote still" voters "$first" 3

# -- orderly, and the leader -----------------------------------------------------------
maker_begin
t "the leader is removed in an orderly way" po "$second" member remove "$first"
gone() { [ "$(field_of "$1" "$2" name)" = none ]; }
t "its row is gone at once" wait_ok 2 "gone" gone "$second" "$first"
erased() { admin "$1" status --verbose | tee /dev/stderr | grep -q 'removed from the cluster'; }
t "its core has nothing of the cluster" wait_ok 10 "erased" erased "$first"
maker_more 50
maker_end
t "no creation saw an error" maker_well
t "of two one votes" wait_ok 20 "one voter" voters "$second" 1
sealed_for_good() { sleep 4; reports_no_smk "$1"; }
t "it gets no SMK any more" sealed_for_good "$first"

# -- replaced under a new id -------------------------------------------------------------
t "the removed one stops" stop_member "$first"
old_id=$(member_field "$second" cluster_id)
wipe() { rm -rf "${DIR:?}/$1/store" "${DIR:?}/$1/raft"; start_member "$1"; wait_for 20 "$1 up" member_is "$1" initialised; }
t "it comes back empty" wipe "$first"
join_again() { # as join_member does, which would wait until it is authorized
    local token
    token=$(admin "$second" --json member invite --po-pin-file "$(pin po)" | json 'd["token"]') &&
        admin "$first" member join "$token" --so-pin-file "$(pin "so-$first")" --domain-pin-file "$(pin domain)"
}
t "under its old id it may not join" refused_text 1 . join_again
zeroize() { admin "$1" hsm zeroize zeroize --so-pin-file "$(pin "so-$1")"; }
t "its core is zeroized" zeroize "$first"
t "then it joins under a new id" join_member "$first" "$second"
t "it is the same cluster" test "$old_id" = "$(member_field "$first" cluster_id)"
t "three vote" wait_ok 30 "three voters" voters "$second" 3
t "digests agree" digests_agree

# -- new addresses -----------------------------------------------------------------------
moved=$third
move() {
    local conf=$DIR/$moved/ringkeepd.conf
    awk -F: -v OFS=: '/^(client|peer|admin) = / { $2 += 500 } 1' "$conf" >"$DIR/conf" && stop_member "$moved" && cat "$DIR/conf" >"$conf" &&
        start_member "$moved" && wait_ok 60 "$moved back" member_is "$moved" authorized
}
t "a member gets new addresses in its configuration" move
now_at() { [ "$(field_of "$second" "$moved" address)" = "$(sed -n 's/^client = //p' "$DIR/$moved/ringkeepd.conf")" ] && [ "$(field_of "$second" "$moved" alive)" = yes ]; }
t "the others know where it is" wait_ok 30 "the new address" now_at
clients_at "$moved"
at_new() { "$BUILD/ringkeep" --config "$(at "$moved")" key list demo --pin-file "$(pin demo)"; }
t "a client is served there" wait_ok 30 "served" at_new

# -- a dead one ------------------------------------------------------------------------
dead=$(await_role leader)
rest=$(others "$dead" | head -n 1)
t "the leader dies" stop_member "$dead"
silent() { [ "$(field_of "$rest" "$dead" alive)" = no ]; }
t "it is silent" wait_ok 20 "silent" silent
t "a silent member cannot leave by itself" refused_text 1 'member delete' po "$rest" member remove "$dead"
t "the others delete it" po "$rest" member delete "$dead"
t "one of two votes" wait_ok 20 "one voter" voters "$rest" 1
start_member "$dead"
t "it comes back and the others refuse its key" wait_ok 20 "refused" log_has "$rest" 'the key belongs to no member'
t "it stays sealed" sealed_for_good "$dead"
t "the others do not show it" gone "$rest" "$dead"
t "and serve" client key list demo --pin-file "$(pin demo)"
e2e_finish
