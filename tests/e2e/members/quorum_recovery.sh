#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Permanently loses two of three members and recovers the third into a new recovery epoch. A dry run reports what may
# be lost. Afterward the keys sign, earlier logins are invalid, the lost members rejoin under new ids, and a member
# with an old disk is refused.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail

has_key() { client --json key list demo --pin-file "$(pin demo)" | tee /dev/stderr | grep -q "\"$1\""; }
recover() { "$BUILD/ringkeep" cluster recover "$DIR/$1/ringkeepd.conf" ${2:+"$2"}; }
word_of() { recover "$1" | sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p"; }
po() { admin "$@" --po-pin-file "$(pin po)"; }
token() { # starts a PKCS#11 application on descriptors 5 and 6
    coproc token { RINGKEEP_CONF=$RINGKEEP_CONF "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" 2>&1; }
    # shellcheck disable=SC2154
    exec 5<&"${token[0]}" 6>&"${token[1]}"
}
token_ready() { local line; read -r -t 60 line <&5 && [ "$line" = ready ]; }
token_asked() { # token_asked COMMAND RV
    local line=
    echo "$1" >&6
    read -r -t 90 line <&5
    echo "the module said: $line"
    [ "$line" = "$2" ]
}
NOT_LOGGED_IN=0x101
program "$RINGKEEP_CONF" # keeps its ticket and log index across the recovery
t "an application logs in and generates a key" ready
token 2>/dev/null
t "a PKCS#11 application logs in" token_ready
t "the PKCS#11 application signs" token_asked sign 0x0

t "a key is made" make_key before
t "all members have the new key" digests_agree
was=$(member_field m3 incarnation)
t "cluster recover refuses a running member" refused_text 1 'is running: stop it' recover m3
t "m3 is stopped" stop_member m3
t "cluster recover is refused while other members respond" refused_text 1 'responds at' recover m3
cp -a "$DIR/m1" "$DIR/image-m1"
t "a key is made that m3 does not have" make_key lost
for m in m1 m2; do t "$m is stopped" stop_member "$m"; done
cp -a "$DIR/m2" "$DIR/image-m2"
rm -rf "${DIR:?}/m1/store" "$DIR/m1/raft" "$DIR/m2/store" "$DIR/m2/raft"

# -- what may be lost -------------------------------------------------------------------
dry() { recover m3 | tee /dev/stderr | grep -q 'last entry'; }
t "the recovery dry run shows m3's last log entry" dry
untouched() { local a b; a=$(word_of m3); b=$(word_of m3); [ -n "$a" ] && [ "$a" = "$b" ]; }
t "repeating the dry run gives the same confirmation code" untouched
t "cluster recover refuses a wrong confirmation code" refused_text 1 'confirmation code does not match' recover m3 0123456789abcdef
# The saved image of m2 has a longer log than m3, which a dry run on it must show.
mv "$DIR/m2" "$DIR/m2.wiped" && cp -a "$DIR/image-m2" "$DIR/m2"
entry() { recover "$1" | sed -n 's/^member .* last entry \([0-9]*\) of term .*/\1/p'; }
more() { echo "$(entry m2) against $(entry m3)"; [ "$(entry m2)" -gt "$(entry m3)" ]; }
t "the dry runs show which member has the newer log" more
rm -rf "$DIR/m2" && mv "$DIR/m2.wiped" "$DIR/m2"

# -- recovered -----------------------------------------------------------------------------
t "m3 is recovered" recover m3 "$(word_of m3)"
start_member m3
t "m3 leads" wait_ok 60 "a leader" leader
renamed() { local now; now=$(member_field m3 incarnation); [ -n "$now" ] && [ "$now" != "$was" ]; }
t "m3 has a new recovery epoch" wait_ok 20 "a new recovery epoch" renamed
t "the security log records the recovery" logs m3 'recovered after quorum loss'
t "m3 records that earlier logins must be revoked" test -s "$DIR/m3/raft/renew"
t "the CO authorizes the recovered member" admin m3 cluster unseal --co-pin-file "$(pin co)"
t "the recovered member is authorized" wait_ok 20 "authorized" member_is m3 authorized
t "the revocation marker is removed after authorization" test ! -e "$DIR/m3/raft/renew"
t "the security log records that earlier tickets are revoked" logs m3 'earlier tickets are revoked'
t "the recovered member has its keys" retry_ok 60 "the key" has_key before
lost() { prints_no '"lost"' client --json key list demo --pin-file "$(pin demo)"; }
t "the key that never reached m3 is lost" lost
t "keys can be generated after the recovery" retry_ok 60 "a key" make_key after --if-absent
# The core itself must reject the old ticket, so the first attempt must fail with a login error.
t "an application from before the recovery must log in again" asked sign '^error .*log'
t "the application logs in again" asked login '^ok '
t "the application signs with its key from before the recovery" asked sign '^ok '
t "the PKCS#11 application gets CKR_USER_NOT_LOGGED_IN" token_asked sign "$NOT_LOGGED_IN"
t "C_Login succeeds after the recovery" token_asked login 0x0
t "the PKCS#11 session and key handle survive the recovery" token_asked sign 0x0
t "status still lists the lost member m1" status_has m3 'm1'

# -- an old disk comes back --------------------------------------------------------------
mv "$DIR/m1" "$DIR/m1.wiped" && cp -a "$DIR/image-m1" "$DIR/m1"
start_member m1
t "m3 refuses a member of the old recovery epoch and logs why" wait_ok 60 "refused" log_has m3 'another recovery epoch'
t "the old member logs that it must join again" wait_ok 60 "told" log_has m1 'another recovery epoch: it must join again'
stays_out() { sleep 3; reports_no_smk m1; }
t "the old member does not get the SMK" stays_out
saved_epoch() { hex <"$DIR/client/login.state.epoch" | grep "^$(member_field m3 incarnation)"; }
t "the client has saved the new recovery epoch" saved_epoch
t "m1 is stopped" stop_member m1
rm -rf "$DIR/m1" && mv "$DIR/m1.wiped" "$DIR/m1"

# -- the lost members rejoin --
# Cuts the connection of the first `member join`: before it takes effect for m1, and afterward for m2.
joins_though_late() ( # MEMBER
    lose=reply sent=$DIR/joins-$1
    [ "$1" = m2 ] || lose=request
    # shellcheck disable=SC2317 # join_member calls it
    admin_options() { ADMIN_OPTIONS=(--via "python3 $here/tests/lib/lossy_relay.py $1/ctl/admin.sock $lose $sent 'member join'"); }
    join_member "$1" m3 && [[ $1/$(wc -l <"$sent") =~ ^(m1/2|m2/1)$ ]] &&
        sed -i "\|/$1/ctl/admin.sock\$|d" "$DIR/secrets/cores" # the old core's pin
)
for m in m1 m2; do
    t "$m is deleted" po m3 member delete "$m"
    start_member "$m"
    t "$m comes back empty" wait_ok 40 "initialised" member_is "$m" initialised
    t "the lost member's core is zeroized" admin "$m" hsm zeroize zeroize --so-pin-file "$(pin "so-$m")"
    t "$m joins under a new id despite an interrupted join" joins_though_late "$m"
done
t "digests agree" digests_agree
t "keys from before the recovery still exist" has_key before
t "the cluster has three voters again" wait_ok 60 "three voters" voters m3 3
t "m3 is stopped" stop_member m3
t "the rejoined members have a leader without m3" wait_ok 60 "a leader" leader
t "the rejoined members generate keys without m3" retry_ok 60 "a key" make_key without-it --if-absent
start_member m3
t "m3, once recovered, starts again" wait_ok 60 "authorized" member_is m3 authorized
t "digests agree again" digests_agree
e2e_finish
