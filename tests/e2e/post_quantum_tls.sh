#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests ML-KEM, ML-DSA and SLH-DSA in a cluster: signatures of up to 49,856 bytes end to end, or a refusal if OpenSSL
# lacks the algorithms. other_debian.sh tests a cluster that mixes both kinds of member.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
keys() { "$BUILD/tests/standalone/pqc_client" "$RINGKEEP_CONF" demo "$(pin demo)" "$@"; }
t "a cluster of three is up" up
has() { # has WHAT: every member says so, at each of them
    local m
    for m in m1 m2 m3; do
        [ "$(admin "$m" --json status | json '" ".join(sorted(set(r["post_quantum"] for r in d["rows"] if "post_quantum" in r)))')" = "$1" ] || return 1
    done
}
refused() { [[ $(keys "$1") =~ ^error.*"not every member's OpenSSL" ]]; }
if openssl list -kem-algorithms 2>/dev/null | grep -q ML-KEM-768; then
    t "each member knows what all cores can do" wait_ok 60 "the members' word" has "ML-KEM ML-DSA SLH-DSA"
    t "a secret is agreed on, keys sign and verify" keys ML-KEM-768 ML-DSA-44 ML-DSA-87
    t "the longest signature arrives whole" keys SLH-DSA-SHA2-256f
    t "a slow one is waited for" keys SLH-DSA-SHAKE-128s
    id=$(keys ML-DSA-65 | awk '{ print $3 }')
    clients_at m2
    restarts() { stop_member m2 && start_member m2 && wait_ok 60 "m2 back" member_is m2 authorized; }
    t "a member is started anew" restarts
    t "its keys are used there, too" "$BUILD/tests/standalone/pqc_client" "$(at m2)" demo "$(pin demo)" "$id"
else
    skip "keys of ML-KEM, ML-DSA and SLH-DSA" "this OpenSSL is older than 3.5"
    t "each member says that it has none" has none
    t "no such key is made, and the error says why" refused ML-DSA-65
fi
t "digests agree" digests_agree
e2e_finish
