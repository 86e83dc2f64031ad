#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Permanently loses two of three members and recovers the third into a new recovery epoch. A dry run reports what may
# be lost. Afterward the keys sign, earlier logins are invalid, the lost members rejoin under new ids, and a member
# with an old disk is refused.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
# shellcheck source=deploy/steps.sh
. "$here/deploy/steps.sh"
set +e +o pipefail

has_key() { client --json key list demo --pin-file "$(pin demo)" | tee /dev/stderr | grep -q "\"$1\""; }
recover() { "$BUILD/ringkeep" cluster recover "$DIR/$1/ringkeepd.conf" ${2:+"$2"}; }
word_of() { recover "$1" | sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p"; }
po() { admin "$@" --po-pin-file "$(pin po)"; }
token() { # the same through the module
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
program "$RINGKEEP_CONF" # a client with a ticket and an index of before
t "a program logs in and makes a key" ready
token 2>/dev/null
t "a PKCS#11 program does, too" token_ready
t "it signs" token_asked sign 0x0

t "a key is made" make_key before
t "all have it" digests_agree
was=$(member_field m3 incarnation)
t "a member that runs is not recovered" refused_text 1 'is running: stop it' recover m3
t "m3 is stopped" stop_member m3
t "nor one while others answer" refused_text 1 'responds at' recover m3
cp -a "$DIR/m1" "$DIR/image-m1"
t "a key is made that m3 does not have" make_key lost
for m in m1 m2; do t "$m is stopped" stop_member "$m"; done
cp -a "$DIR/m2" "$DIR/image-m2"
rm -rf "${DIR:?}/m1/store" "$DIR/m1/raft" "$DIR/m2/store" "$DIR/m2/raft"

# -- what may be lost -------------------------------------------------------------------
dry() { recover m3 | tee /dev/stderr | grep -q 'last entry'; }
t "the dry run says what m3 has" dry
untouched() { local a b; a=$(word_of m3); b=$(word_of m3); [ -n "$a" ] && [ "$a" = "$b" ]; }
t "and changes nothing" untouched
t "another word is refused" refused_text 1 'confirmation code does not match' recover m3 0123456789abcdef
# m2, whose disk is aside, has more: that is told to whoever looks at it.
mv "$DIR/m2" "$DIR/m2.wiped" && cp -a "$DIR/image-m2" "$DIR/m2"
entry() { recover "$1" | sed -n 's/^member .* last entry \([0-9]*\) of term .*/\1/p'; }
more() { echo "$(entry m2) against $(entry m3)"; [ "$(entry m2)" -gt "$(entry m3)" ]; }
t "the one with the newer log shows it" more
rm -rf "$DIR/m2" && mv "$DIR/m2.wiped" "$DIR/m2"

# -- recovered -----------------------------------------------------------------------------
t "m3 is recovered" recover m3 "$(word_of m3)"
start_member m3
t "m3 leads" wait_ok 60 "a leader" leader
renamed() { local now; now=$(member_field m3 incarnation); [ -n "$now" ] && [ "$now" != "$was" ]; }
t "under a new recovery epoch" wait_ok 20 "a new recovery epoch" renamed
t "the security log says it" logs m3 'recovered after quorum loss'
t "it knows that logins of before must end" test -s "$DIR/m3/raft/renew"
t "the Crypto Officer authorizes it" admin m3 cluster authorize --co-pin-file "$(pin co)"
t "it is authorized" wait_ok 20 "authorized" member_is m3 authorized
t "they have ended" test ! -e "$DIR/m3/raft/renew"
t "the security log says that, too" logs m3 'earlier tickets are revoked'
t "its keys are there" wait_ok 60 "the key" has_key before
lost() { prints_no '"lost"' client --json key list demo --pin-file "$(pin demo)"; }
t "what it never had is lost, as was said" lost
t "keys are made" retry_ok 60 "a key" make_key after
# Ended by the core, not by a daemon that did not ask it: no retry, no other error.
t "the program of before must log in anew" asked sign '^error .*log'
t "it logs in and signs" asked login '^ok '
t "with the key of before" asked sign '^ok '
t "the PKCS#11 program is told that it is not logged in" token_asked sign "$NOT_LOGGED_IN"
t "C_Login" token_asked login 0x0
t "and its session and key go on" token_asked sign 0x0
t "it says that the lost ones are away" status_has m3 'm1'

# -- an old disk comes back --------------------------------------------------------------
mv "$DIR/m1" "$DIR/m1.wiped" && cp -a "$DIR/image-m1" "$DIR/m1"
start_member m1
t "an old member is refused in words" wait_ok 60 "refused" log_has m3 'another recovery epoch'
t "it is told so itself" wait_ok 60 "told" log_has m1 'another recovery epoch: it must join again'
stays_out() { sleep 3; reports_no_smk m1; }
t "it gets no SMK" stays_out
t "m1 is stopped" stop_member m1
rm -rf "$DIR/m1" && mv "$DIR/m1.wiped" "$DIR/m1"

# -- the lost ones join anew ---------------------------------------------------------------
# The first `member join` ends as one without an answer in time: m1's was not done, m2's was.
joins_though_late() ( # MEMBER
    joins=0
    eval "real_$(declare -f admin)"
    # shellcheck disable=SC2317 # join_member calls it
    admin() {
        [ "$2 ${3:-}" = "member join" ] && [ $((++joins)) -eq 1 ] || { real_admin "$@"; return; }
        [ "$1" = m1 ] || real_admin "$@"
        return 3
    }
    join_member "$1" m3 && [[ $1/$joins =~ ^(m1/2|m2/1)$ ]]
)
for m in m1 m2; do
    t "$m is deleted" po m3 member delete "$m"
    start_member "$m"
    t "$m comes back empty" wait_ok 40 "initialised" member_is "$m" initialised
    t "its core is zeroized" admin "$m" hsm zeroize zeroize --so-pin-file "$(pin "so-$m")"
    t "$m joins under a new id, though an answer is late" joins_though_late "$m"
done
t "digests agree" digests_agree
t "keys of before are there" has_key before
t "three vote" wait_ok 60 "three voters" voters m3 3
t "m3 is stopped" stop_member m3
t "the others have a leader" wait_ok 60 "a leader" leader
t "and make keys" retry_ok 60 "a key" make_key without-it
start_member m3
t "m3, once recovered, starts again" wait_ok 60 "authorized" member_is m3 authorized
t "digests agree again" digests_agree
e2e_finish
