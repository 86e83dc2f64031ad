#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests ML-KEM, ML-DSA and SLH-DSA in a cluster: signatures of up to 49,856 bytes end to end, or a refusal if OpenSSL
# lacks the algorithms. other_debian.sh tests a cluster that mixes both kinds of member.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
keys() { "$BUILD/tests/standalone/pqc_client" "$RINGKEEP_CONF" demo "$(pin demo)" "$@"; }
t "a cluster of three is up" up
refused() { [[ $(keys "$1") =~ ^error.*"not every member's OpenSSL" ]]; }
if openssl_has_ml_kem; then
    t "each member reports post-quantum support on all cores" wait_ok 60 "the members' word" members_report "ML-KEM ML-DSA SLH-DSA"
    t "ML-KEM agrees on a secret, and ML-DSA signs and verifies" keys ML-KEM-768 ML-DSA-44 ML-DSA-87
    t "the largest SLH-DSA signature arrives intact" keys SLH-DSA-SHA2-256f
    t "a slow SLH-DSA signature does not time out" keys SLH-DSA-SHAKE-128s
    id=$(keys ML-DSA-65 | awk '{ print $3 }')
    clients_at m2
    restarts() { stop_member m2 && start_member m2 && wait_ok 60 "m2 back" member_is m2 authorized; }
    t "a member restarts" restarts
    t "an ML-DSA key works at the restarted member" "$BUILD/tests/standalone/pqc_client" "$(at m2)" demo "$(pin demo)" "$id"
else
    skip "keys of ML-KEM, ML-DSA and SLH-DSA" "this OpenSSL is older than 3.5"
    t "each member reports no post-quantum support" members_report none
    t "ML-DSA key generation is refused, and the error names OpenSSL" refused ML-DSA-65
fi
t "digests agree" digests_agree
e2e_finish
