#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests keys created from other keys, private data objects, always-authenticate keys and per-key authorization data,
# through the PKCS#11 module on a three-member cluster.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "make up makes a cluster of three" up
"$BUILD/tests/standalone/p11_keys" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "$RINGKEEP_CONF" || e2e_failed=1
printf 'first data of the owner' >"$DIR/owner" && printf 'second data' >"$DIR/second" && chmod 600 "$DIR/owner" "$DIR/second"
echo text >"$DIR/text"
owner() { client "$@" --pin-file "$(pin demo)"; }
t "a key for an owner" owner key generate demo --type ec:P-256 --label owned
object_of() {
    owner --json key list demo | python3 -c 'import json, sys
print(*[r["object"] for r in json.load(sys.stdin)["rows"] if r["label"] == "owned" and "private" in r["class"]])'
}
key=$(object_of)
t "key assign gives it data of its own" owner key assign demo "$key" --new-key-secret-file "$DIR/owner"
t "it does not sign without them" refused 4 owner sign demo "$key" --in "$DIR/text"
t "it signs with them" owner sign demo "$key" --in "$DIR/text" --key-secret-file "$DIR/owner"
t "wrong data are wrong" refused 4 owner key authorize demo "$key" --key-secret-file "$DIR/second"
t "who does not know them gives it no others" refused 4 owner key assign demo "$key" --new-key-secret-file "$DIR/second"
t "its owner does" owner key assign demo "$key" --key-secret-file "$DIR/owner" --new-key-secret-file "$DIR/second"
t "the first ones are wrong now" refused 4 owner key authorize demo "$key" --key-secret-file "$DIR/owner"
t "the second are right" owner key authorize demo "$key" --key-secret-file "$DIR/second"
t "a KRCO trusts no key" refused 1 owner key trust demo "$key" --role krco
t "the KRSO does" owner key trust demo "$key"
t "and no longer" owner key distrust demo "$key"
t "a KRCO destroys it" owner key destroy demo "$key"
t "all members agree on one digest" digests_agree
e2e_finish
