#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Counts the connections and round trips of short-lived applications. A stalled machine adds pings and reconnections, so
# a count that is too high is taken again, and reported as a retry.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
module=$BUILD/libringkeep-pkcs11.so
MEMBERS=1 t "one member is up" up
t "a key pair is generated" make_key bench
address=$(member_field m1 address)

counts() { # PATTERN COMMAND...: the connections and round trips match the pattern
    local counted
    counted=$("$here/bench/round_trips.py" "$DIR/client/ringkeep.conf" "${address##*:}" 10 "${@:2}") || return
    echo "connections, round trips, ms: $counted"
    [[ $counted =~ ^$1\  ]]
}
t "a PKCS#11 application signs after 8 round trips" retry_ok 15 "8 round trips" \
    counts "1 8" "$BUILD/ringkeep-bench-p11" "$module" demo "$(pin demo)" once
# It searches three times: for a named key, for the label, and for the label with a terminating NUL.
t "ringkeep sign needs 9 round trips" retry_ok 15 "9 round trips" \
    counts "1 9" "$BUILD/ringkeep" sign demo bench --in "$here/VERSION" --out "$DIR/signature" --pin-file "$(pin demo)"
GNUTLS_PIN=$(<"$(pin demo)") t "p11tool, which logs in for each object, needs one connection" retry_ok 15 "one connection" \
    foreign counts 1 p11tool --provider "$module" --login --list-all pkcs11:token=demo

export RINGKEEP_CONF=$DIR/client/ringkeep.conf
searches=(python3 "$here/tests/lib/repeated_searches.py" "$module" "$(pin demo)" "$DIR/certificate")
trips_between() { # LEAST MOST ACTION
    local counted
    counted=$(foreign counts 1 "${searches[@]}" "$3") || return
    echo "$counted"
    awk -v least="$1" -v most="$2" '{ exit !($6 >= least && $6 <= most) }' <<<"$counted"
}
t "a certificate is made" openssl req -x509 -newkey ed25519 -noenc -subj /CN=any -keyout "$DIR/key" -outform DER -out "$DIR/certificate"
t "two pages of certificates are stored" foreign "${searches[@]}" create private {1..70}
t "20 hits for an issuer share their round trips, and 20 misses take one each" retry_ok 15 "few round trips" trips_between 28 45 issuers
t "20 logins reuse a listing, and the cluster checks each" retry_ok 15 "a reused listing" trips_between 28 60 logins
t "repeated searches show new, changed and destroyed objects" foreign "${searches[@]}" consistency
t "the keyring becomes strict" krso --policy strict=2
t "each search for an issuer then takes one round trip, and a miss two" retry_ok 15 "one for each search" trips_between 68 80 issuers
t "each login then searches again" retry_ok 15 "four for each login" trips_between 88 112 logins

if [ -n "${FULL:-}" ]; then
    assign_many() {
        local i
        for i in $(seq 70); do
            admin m1 keyring create "k$i" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)" &&
                admin m1 keyring assign "k$i" demo-client --po-pin-file "$(pin po)" || return
        done
    }
    t "the client gets more keyrings than a hello lists" assign_many
    t "the client lists each of them once" is "$(client slots | grep -owE 'k[0-9]+' | sort | uniq -u | wc -l)" 70
fi
e2e_finish
