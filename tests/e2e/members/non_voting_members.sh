#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests which members vote. A fourth member is a standby voter and replaces a removed voter. A non-voting member
# signs and forwards writes but never votes, even when voters die. Members, including the leader, can be made
# non-voting and voting again.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

po() { admin "$@" --po-pin-file "$(pin po)"; }
at_member() { "$BUILD/ringkeep" --config "$(at "$1")" "${@:2}" --pin-file "$(pin demo)"; }

# -- a standby member and a non-voting member join --
write_conf m4 4
t "a fourth member joins" begin_join m4
t "m4 is authorized" wait_ok 60 "m4" member_is m4 authorized
t "the fourth member is a standby" wait_ok 60 "votes" votes m1 "m1 voter" "m2 voter" "m3 voter" "m4 standby"
write_conf m5 5
t "a fifth member joins as non-voting" begin_join m5 --non-voting
t "m5 is authorized" wait_ok 60 "m5" member_is m5 authorized
t "m1 lists m5 as non-voting" wait_ok 60 "votes" votes m1 "m5 reader" "m4 standby"
t "m5 lists itself as non-voting" wait_ok 60 "votes" votes m5 "m5 reader" "m4 standby" "m1 voter"
clients_at m1 m2 m3 m4 m5
t "a key is generated at the non-voting member" at_member m5 key create demo --type ec:P-256 --label there
sign() { echo text >"$DIR/text"; at_member "$1" sign demo there --mechanism ECDSA_SHA256 --in "$DIR/text" --out "$DIR/signature"; }
t "the non-voting member signs" retry_ok 20 "a signature" sign m5
t "the non-voting member serves a linearizable key list" at_member m5 key list demo --linearizable

# -- refusals --
t "member promote requires the PO password" refused_text 4 . admin m1 member promote m5 --po-pin-file "$(pin co)"
t "member promote refuses an unknown name" refused_text 5 'member list' po m1 member promote m9

# -- the standby, not the non-voting member, replaces a removed voter --
first=$(await_role leader)
gone=m3
[ "$first" != m3 ] || gone=m2
stays=m2
[ "$gone" = m3 ] || stays=m3
t "a voter is removed" po "$first" member remove "$gone"
t "the standby replaces the removed voter" wait_ok 60 "votes" votes m1 "m1 voter" "$stays voter" "m4 voter" "m5 reader"
t "the removed member stops" stop_member "$gone"
rm -rf "${DIR:?}/$gone"
serves() { at_member "$1" key create demo --type ec:P-256 --label "after-$2" >/dev/null; }
t "the non-voting member still forwards writes after the removal" serves m5 removal

# -- the leader is demoted and promoted --
first=$(await_role leader)
t "the leader is made non-voting" po "$first" member demote "$first"
leads_no_more() { local l; l=$(leader) && [ "$l" != "$first" ]; }
t "another member becomes leader" wait_ok 60 "another leader" leads_no_more
t "both eligible members vote" wait_ok 60 "voters" eval 'votes "$first" "$first reader" && voters "$first" 2'
t "status warns that writes need both voters" wait_ok 30 "a sentence" eval 'admin "$first" status --verbose | grep -F "writes stop when either is down"'
t "the PO turns cluster pair off" po "$first" cluster pair off
t "the cluster returns to one voter" wait_ok 60 "voters" voters "$first" 1
only_one() { admin "$first" status --verbose | grep -F "may be stored on its disk alone"; }
t "status warns about having a single voter" wait_ok 30 "a sentence" only_one
t "the old leader is still non-voting" wait_ok 60 "votes" votes "$first" "$first reader" "m5 reader"
t "the old leader still forwards writes" serves "$first" demotion
t "the old leader is promoted again" po "$first" member promote "$first"
t "the cluster has three voters again" wait_ok 60 "three voters" voters "$first" 3
t "the non-voting member is promoted" po "$first" member promote m5
t "the promoted fourth member becomes a standby" wait_ok 60 "votes" votes "$first" "m5 standby"
t "m5 is made non-voting again" po "$first" member demote m5
t "the member list shows the setting at once" is \
    "$(admin "$first" --json member list | json '[r["name"] for r in d["rows"] if r["may_vote"] == "no"]')" "['m5']"
t "the member list shows m5 as non-voting again" wait_ok 60 "votes" votes "$first" "m5 reader"

# -- without a majority of the voters ---------------------------------------------------------------
t "digests agree" digests_agree
three=$(admin m5 --json member list | python3 -c 'import json,sys; print(" ".join(r["name"] for r in json.load(sys.stdin)["rows"] if r["vote"] == "voter"))')
read -r one two _ <<<"$three"
program "$(at m5)"
t "an application logs in at the non-voting member" ready
t "a voter dies" stop_member "$one"
t "writes continue with two of three voters" serves m5 death
t "a second voter dies" stop_member "$two"
refused_write() { ! serves m5 quorum; }
t "the non-voting member does not count toward a majority" refused_write
t "without a majority, the non-voting member signs for a logged-in application" asked sign '^ok'
start_member "$one"
start_member "$two"
t "writes resume when the voters return" retry_ok 90 "a write" serves m5 return

# -- removing a compromised member --
t "a restarted voter unseals from a peer" wait_ok 60 "authorized" member_is "$one" authorized
t "a client logs in under the present login keys" retry_ok 30 "a login" serves "$one" inheritance
before=$(member_field "$one" login_key_version)
t "the running non-voting member is removed for cause" po "$one" member remove m5 --for-cause
gone_from() { prints_no '"m5"' admin "$1" --json member list; }
t "the removed member leaves the member list promptly" wait_ok 10 "gone" gone_from "$two"
renewed() { # every core has the same newer login key
    local member now='' first=''
    for member in $three; do
        now=$(member_field "$member" login_key_version) || return 1
        first=${first:-$now}
        [ "$now" -gt "$before" ] && [ "$now" = "$first" ] || return 1
    done
}
t "all cores have new ticket and login keys" wait_ok 60 "new keys" renewed
t "a client that knew the old login keys logs in" retry_ok 30 "a login" serves "$one" renewal
t "the removed member is stopped" stop_member m5
start_member m5
t "the removed member is refused when it restarts" wait_ok 60 "refused" log_has "$one" 'the key belongs to no member'
sealed() { sleep 3; reports_no_smk m5; }
t "the removed member cannot unseal from a peer" sealed
e2e_finish
