#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `cluster suite` with this host's OpenSSL: refused without ML-KEM, and effective with it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
suite() { admin m1 cluster suite "$@" --po-pin-file "$(pin po)"; }
shows() { is "$(member_field m1 suite)" "$1" && client client doctor | grep "suite $1"; }

t "the test vectors match the independent implementation" \
    cmp "$here/tests/vectors/hybrid.txt" <(/usr/bin/python3 "$here/tests/lib/hybrid.py" vectors)
MEMBERS=1 t "a cluster is up" up
t "a new cluster uses suite 1" shows 1
for number in 1 3 two; do
    t "suite $number is refused" refused_text 2 'the suite must be 2' suite "$number"
done
t "cluster suite refuses a wrong PO password" refused 4 admin m1 cluster suite 2 --po-pin-file "$(pin co)"
if openssl_has_ml_kem; then
    t "suite 2 is required" retry_ok 20 "the member's abilities" suite 2 --require
    t "status and client doctor show suite 2" shows 2
else
    t "suite 2 is refused, naming the member that lacks ML-KEM" refused_text 1 'member m1 has not reported ML-KEM' suite 2 --require
    t "the cluster stays at suite 1" shows 1
fi
t "a client logs in" make_key after
e2e_finish
