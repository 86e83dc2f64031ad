#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests keys created from other keys, private data objects, always-authenticate keys and per-key authorization data,
# through the PKCS#11 module on a three-member cluster.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "make up makes a cluster of three" up
"$BUILD/tests/standalone/p11_keys" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "$RINGKEEP_CONF" || e2e_failed=1
printf 'first data of the owner' >"$DIR/owner" && printf 'second data' >"$DIR/second" && chmod 600 "$DIR/owner" "$DIR/second"
echo text >"$DIR/text"
owner() { client "$@" --pin-file "$(pin demo)"; }
t "a key pair is generated" owner key create demo --type ec:P-256 --label owned
object_of() {
    owner --json key list demo | python3 -c 'import json, sys
print(*[r["object"] for r in json.load(sys.stdin)["rows"] if r["label"] == "owned" and "private" in r["class"]])'
}
key=$(object_of)
t "key assign sets the key's authorization data" owner key assign demo "$key" --new-key-secret-file "$DIR/owner"
t "the key does not sign without its authorization data" refused 4 owner sign demo "$key" --in "$DIR/text"
t "the key signs with its authorization data" owner sign demo "$key" --in "$DIR/text" --key-secret-file "$DIR/owner"
t "wrong authorization data is refused" refused 4 owner key authorize demo "$key" --key-secret-file "$DIR/second"
t "changing authorization data requires the current data" refused 4 owner key assign demo "$key" --new-key-secret-file "$DIR/second"
t "the owner changes the authorization data" owner key assign demo "$key" --key-secret-file "$DIR/owner" --new-key-secret-file "$DIR/second"
t "the old authorization data is refused" refused 4 owner key authorize demo "$key" --key-secret-file "$DIR/owner"
t "the new authorization data is accepted" owner key authorize demo "$key" --key-secret-file "$DIR/second"
t "the KRCO cannot mark a key as trusted" refused 1 owner key trust demo "$key" --role krco
t "the KRSO marks a key as trusted" owner key trust demo "$key"
t "the KRSO removes a key's trusted status" owner key distrust demo "$key"
t "the KRCO destroys a key without its authorization data" owner key destroy demo "$key"
t "all members agree on one digest" digests_agree
e2e_finish
