#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Revokes a compromised client. The reply lists the members that confirmed, and says how long a disconnected member
# may keep serving the client. Every member that knows of the revocation refuses open connections, existing tickets
# and resumed TLS sessions.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a cluster of three is up" up

THIEF=$DIR/thief
registered() {
    admin m1 client register thief --out "$THIEF" --po-pin-file "$(pin po)" &&
        admin m1 keyring assign demo thief --po-pin-file "$(pin po)"
}
t "a second client may use the keyring" registered

# -- the client's logged-in applications; each may use any member, not only the configured one --
declare -A to_program from_program
program_at() { # MEMBER: starts an application and saves its pipes; call outside t
    local conf=$THIEF/at-$1.conf from to
    { grep -v '^ *member *=' "$THIEF/ringkeep.conf"; echo "member = $(member_field "$1" address)"; } >"$conf"
    mkfifo "$DIR/$1.in" "$DIR/$1.out"
    "$BUILD/tests/standalone/long_client" "$conf" demo "$(pin demo)" <"$DIR/$1.in" >"$DIR/$1.out" 2>&1 &
    exec {from}>"$DIR/$1.in" {to}<"$DIR/$1.out"
    to_program[$1]=$from from_program[$1]=$to
}
heard() {
    local line=
    read -r -t 90 line <&"${from_program[$1]}"
    echo "it said: $line"
    [[ $line =~ $2 ]]
}
asked() { echo sign >&"${to_program[$1]}" && heard "$1" "$2"; }
port_of() { local address; address=$(member_field "$1" address); echo "${address##*:}"; }
has_sessions() { local line=; read -r -t 60 line <&7 && is "$line" ready; }
resume() { # resume PATTERN: resumes the TLS sessions; all three results must match
    local line good=0
    echo again >&8
    while read -r -t 60 line <&7 && [ "$line" != "done" ]; do
        echo "$line"
        [[ $line =~ $1 ]] && good=$((good + 1))
    done
    [ "$good" -eq 3 ]
}
for m in m1 m2 m3; do
    program_at "$m"
    t "the application configured for $m logs in" heard "$m" '^ready'
    t "the application signs before the revocation" asked "$m" '^ok'
done
coproc resumed { python3 "$here/tests/e2e/logins/resumed.py" "$THIEF" "$(port_of m1)" "$(port_of m2)" "$(port_of m3)" 2>&1; }
# shellcheck disable=SC2154
exec 7<&"${resumed[0]}" 8>&"${resumed[1]}"
t "the client holds a TLS session with each member" has_sessions
t "the client resumes its TLS sessions before the revocation" resume '^[0-9]+ resumed 0$'

# -- one member is cut off -------------------------------------------------------------------------
t "m3 stops" stop_member m3
revoked() { admin m1 --json client revoke thief --po-pin-file "$(pin po)" >"$DIR/revoked"; }
reply_field() { json "[r['$2'] for r in d['rows'] if r['member'] == '$1'][0]" <"$DIR/revoked"; }
t "the client is revoked, and the command exits with 8" refused_text 8 'a member has not confirmed' revoked
t "m1 confirms the revocation" is "$(reply_field m1 revocation)" confirmed
t "m2 confirms the revocation" is "$(reply_field m2 revocation)" confirmed
t "the stopped m3 is listed as not confirmed" is "$(reply_field m3 revocation)" "not confirmed"
tomorrow() { # keyring policy 53 defaults to 24 hours
    local end
    end=$(date -u -d "$(reply_field m3 stops | cut -d' ' -f1)" +%s) && [ $((end - $(date +%s))) -gt 80000 ] && [ $((end - $(date +%s))) -le 86400 ]
}
t "the reply says that m3 stops serving the client within a day" tomorrow
app() { admin m1 --json app "$1" web --out "$DIR/web" --po-pin-file "$(pin po)" "${@:2}"; }
officer=(--keyring demo --officer-file "$(pin demo)")
t "an application is added" app add "${officer[@]}"
t "its replacement exits with 8 too" refused_text 8 '"unconfirmed": ?"m3"' app replace "${officer[@]}"
t "it has its new files all the same" app rotate --new-key
t "the end of its old key exits with 8" refused_text 8 '"unconfirmed": ?"m3"' app rotate --end-old --force
t "the removal of an assignment exits with 8" refused_text 8 '"unconfirmed": ?"m3"' admin m1 --json keyring unassign demo web --po-pin-file "$(pin po)"
closed_at() {
    local line=
    port_of "$1" >&8 && read -r -t 90 line <&7 && is "$line" closed &&
        wait_ok 10 "a line of the log" grep -h 'client revoked: connection closed' "$DIR/$1"/log/*.log
}
for m in m1 m2; do
    t "$m closes the revoked client's connections" closed_at "$m"
    t "the revoked application configured for $m cannot sign" asked "$m" '^error 52 '
done

# Runs m3 alone, so that it cannot learn of the revocation.
alone() {
    stop_member m1 && stop_member m2 && start_member m3 && wait_ok 60 "m3" member_is m3 sealed &&
        admin m3 cluster unseal --co-pin-file "$(pin co)"
}
t "m3 runs alone, authorized by its Crypto Officer" alone
still() { asked m3 '^ok'; }
t "the revoked client still signs at the isolated m3" retry_ok 60 "a signature" still
start_member m1
start_member m2
no_more() { asked m3 '^error 52 '; }
t "m3 refuses the client once it learns of the revocation" wait_ok 120 "a refusal" no_more
for m in m1 m2 m3; do t "$m is authorized" wait_ok 60 "$m" member_is "$m" authorized; done
t "every member refuses the revoked client's TLS sessions" resume '^[0-9]+ [a-z]+ (52|closed)$'
t "a repeated revocation exits with 0 once all have confirmed it" \
    admin m1 client revoke "$(json 'd["client"]' <"$DIR/revoked")" --po-pin-file "$(pin po)"
t "the other client still lists keys" client --json key list demo --pin-file "$(pin demo)"
t "a revoked key cannot be registered again" refused_text 1 "refused" admin m1 client register thief "$(openssl pkey -in "$THIEF/client.key" -pubout -outform DER | hex)" --po-pin-file "$(pin po)"
t "all members have the same state digest" digests_agree
e2e_finish
