#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests which members vote. A fourth member is a standby voter and replaces a removed voter. A non-voting member
# signs and forwards writes but never votes, even when voters die. Members, including the leader, can be made
# non-voting and voting again.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

po() { admin "$@" --po-pin-file "$(pin po)"; }
at_member() { "$BUILD/ringkeep" --config "$(at "$1")" "${@:2}" --pin-file "$(pin demo)"; }

# -- a fourth is a standby, a reader is none ---------------------------------------------
write_conf m4 4
t "a fourth member joins" begin_join m4
t "it serves" wait_ok 60 "m4" member_is m4 authorized
t "it is a standby" wait_ok 60 "votes" votes m1 "m1 voter" "m2 voter" "m3 voter" "m4 standby"
write_conf m5 5
t "a fifth joins as a reader" begin_join m5 --non-voting
t "it serves" wait_ok 60 "m5" member_is m5 authorized
t "it is a reader" wait_ok 60 "votes" votes m1 "m5 reader" "m4 standby"
t "its own list says so" wait_ok 60 "votes" votes m5 "m5 reader" "m4 standby" "m1 voter"
clients_at m1 m2 m3 m4 m5
t "a key is made at the reader" at_member m5 key generate demo --type ec:P-256 --label there
sign() { echo text >"$DIR/text"; at_member "$1" sign demo there --mechanism ECDSA_SHA256 --in "$DIR/text" --out "$DIR/signature"; }
t "it signs with it" wait_ok 20 "a signature" sign m5
t "a list with all that anybody was told" at_member m5 key list demo --linearizable

# -- what is refused ------------------------------------------------------------------------
t "without the PO nobody is promoted" refused_text 4 . admin m1 member promote m5 --po-pin-file "$(pin co)"
t "a name that no member has" refused_text 5 'member list' po m1 member promote m9

# -- a voter goes, the standby votes; the reader does not -------------------------------------
first=$(await_role leader)
gone=m3
[ "$first" != m3 ] || gone=m2
stays=m2
[ "$gone" = m3 ] || stays=m3
t "a voter is removed" po "$first" member remove "$gone"
t "the standby votes in its place" wait_ok 60 "votes" votes m1 "m1 voter" "$stays voter" "m4 voter" "m5 reader"
t "the removed one stops" stop_member "$gone"
rm -rf "${DIR:?}/$gone"
serves() { at_member "$1" key generate demo --type ec:P-256 --label "after-$2" >/dev/null; }
t "writes go on, from the reader too" serves m5 removal

# -- the leader becomes a reader, and votes again -----------------------------------------------
first=$(await_role leader)
t "the leader becomes a reader" po "$first" member demote "$first"
leads_no_more() { local l; l=$(leader) && [ "$l" != "$first" ]; }
t "another leads" wait_ok 60 "another leader" leads_no_more
t "of two that are left one votes" wait_ok 60 "voters" voters "$first" 1
only_one() { admin "$first" status --verbose | grep -F "may be stored on its disk alone"; }
t "which status says plainly" wait_ok 30 "a sentence" only_one
t "the PO has both vote" po "$first" cluster pair
t "both do" wait_ok 60 "voters" voters "$first" 2
t "status says what that means" wait_ok 30 "a sentence" eval 'admin "$first" status --verbose | grep -F "writes stop when either is down"'
t "and one again" po "$first" cluster pair off
t "which one does" wait_ok 60 "voters" voters "$first" 1
t "the old leader does not" wait_ok 60 "votes" votes "$first" "$first reader" "m5 reader"
t "writes go on there" serves "$first" demotion
t "it is promoted again" po "$first" member promote "$first"
t "three vote" wait_ok 60 "three voters" voters "$first" 3
t "the reader is promoted" po "$first" member promote m5
t "as the fourth it is a standby" wait_ok 60 "votes" votes "$first" "m5 standby"
t "and a reader again" po "$first" member demote m5
t "which the list says" wait_ok 60 "votes" votes "$first" "m5 reader"

# -- without a majority of the voters ---------------------------------------------------------------
t "digests agree" digests_agree
three=$(admin m5 --json member list | python3 -c 'import json,sys; print(" ".join(r["name"] for r in json.load(sys.stdin)["rows"] if r["vote"] == "voter"))')
read -r one two _ <<<"$three"
program "$(at m5)"
t "a program logs in at the reader" ready
t "a voter dies" stop_member "$one"
t "writes go on" serves m5 death
t "another dies" stop_member "$two"
refused_write() { ! serves m5 quorum; }
t "the reader does not make a majority" refused_write
t "it signs for who is logged in" asked sign '^ok'
start_member "$one"
start_member "$two"
t "with the voters it writes again" wait_ok 90 "a write" serves m5 return

# -- in wrong hands ---------------------------------------------------------------------------
t "a voter that came back has inherited the SMK" wait_ok 60 "authorized" member_is "$one" authorized
t "a client logs in under the present login keys" wait_ok 30 "a login" serves "$one" inheritance
before=$(member_field "$one" login_key_version)
t "the reader, which answers, is removed for cause" po "$one" member remove m5 --for-cause
gone_from() { prints_no '"m5"' admin "$1" --json member list; }
t "its row is gone at once" wait_ok 10 "gone" gone_from "$two"
renewed() { # every core has the same newer login key
    local member now='' first=''
    for member in $three; do
        now=$(member_field "$member" login_key_version) || return 1
        first=${first:-$now}
        [ "$now" -gt "$before" ] && [ "$now" = "$first" ] || return 1
    done
}
t "all cores have new ticket and login keys" wait_ok 60 "new keys" renewed
t "a client that knew the old ones logs in" wait_ok 30 "a login" serves "$one" renewal
t "it is stopped" stop_member m5
start_member m5
t "it comes back and is refused" wait_ok 60 "refused" log_has "$one" 'the key belongs to no member'
sealed() { sleep 3; reports_no_smk m5; }
t "it inherits nothing" sealed
e2e_finish
