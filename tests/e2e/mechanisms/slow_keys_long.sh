#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Imports, unwraps and generates large RSA keys at a member with one worker, which must keep serving other requests.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
cd "$DIR" || exit 1
slow() { RINGKEEP_CONF=$DIR/${CLIENT:-client}/ringkeep.conf "$BUILD/tests/standalone/slow_key_client" "$(pin demo)" "$@"; }
write_largest_key() {
    python3 - "$here/tests/vectors/rsa-8192.txt" >key.cnf <<'PYTHON' &&
import sys
p, q = (int(line.split()[2], 16) for line in open(sys.argv[1]) if line[0] in 'pq')
d = pow(65537, -1, (p - 1) * (q - 1))
print('asn1 = SEQUENCE:key\n[key]')
for i, n in enumerate((0, p * q, 65537, d, p, q, d % (p - 1), d % (q - 1), pow(q, -1, p))):
    print(f'n{i} = INTEGER:{n:#x}')
PYTHON
        openssl asn1parse -genconf key.cnf -noout -out key.der && openssl pkey -inform DER -in key.der -out 8192.pem
}
two_at_once() {
    local first code=0
    slow import first 4608.pem &
    first=$!
    slow unwrap second 4608.pem || code=1
    wait "$first" && return "$code"
}

MEMBERS=1 WORKERS=1 t "a cluster starts" up
t "a key of 8,192 bits is written" write_largest_key
t "a key of 4,608 bits is written" openssl genrsa -out 4608.pem 4608
t "an unwrapping key is stored" slow store
t "importing 8,192 bits delays no other request" slow import largest 8192.pem
t "an inconsistent key is refused" slow bad damaged 4608.pem
t "an import and an unwrap at once both succeed" two_at_once
t "generating 6,144 bits delays no other request" slow generate
t "a client with STC is registered" register_secure
CLIENT=secure t "a large key is imported through STC" slow import sealed 4608.pem
CLIENT=secure t "a large key is unwrapped through STC" slow unwrap sealed-unwrapped 4608.pem
new_approver alice && new_approver bob
t "the unwrapping key gets an approval rule" po m1 approval rule key 2 alice.pub,bob.pub demo "$(object_id kek private)"
t "a large key is unwrapped with one approval" approved slow unwrap approved 4608.pem
t "a second unwrap needs a new approval" asks slow unwrap approved 4608.pem
e2e_finish
