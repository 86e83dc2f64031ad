#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Smoke test: runs `make up` twice, then checks status, keys, the module under pkcs11-tool, and invalid input.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
module=$BUILD/libringkeep-pkcs11.so
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

t "make up makes a cluster of three" up
cluster_of() { member_field m1 cluster_id; }
first=$(cluster_of)
t "a second make up succeeds" up
same_cluster() { [ -n "$first" ] && [ "$(cluster_of)" = "$first" ]; }
t "a second make up keeps the cluster id" same_cluster
t "all members agree on one digest" digests_agree
status_says() { admin m1 keyring list | tee /dev/stderr | grep -w demo | grep -qw none; }
t "the list says that a keyring is not strict" status_says

tool() { foreign pkcs11-tool --module "$module" "$@"; }
# pkcs11-tool reads the PIN from this variable (--pin env:PIN).
PIN=$(cat "$(pin demo)")
export PIN
t "the module lists its slots" tool --list-slots
lists_rsa() { tool --list-mechanisms | grep -q RSA-PKCS; }
t "the module lists mechanisms" lists_rsa
id=10
for type in rsa:2048 EC:prime256v1 EC:secp384r1 EC:secp521r1 EC:secp256k1 EC:edwards25519; do
    t "pkcs11-tool makes a key pair of $type" tool --login --pin env:PIN --keypairgen --key-type "$type" --label "k-$type" --id "$id"
    id=$((id + 1))
done
sign_and_verify() { # id mechanism
    head -c 100 /dev/urandom >"$DIR/data"
    tool --login --pin env:PIN --sign --mechanism "$2" --id "$1" --input-file "$DIR/data" --output-file "$DIR/sig" --signature-format openssl &&
        tool --read-object --type pubkey --id "$1" --output-file "$DIR/pub.der" &&
        openssl dgst -sha256 -verify <(openssl pkey -pubin -inform DER -in "$DIR/pub.der") -signature "$DIR/sig" "$DIR/data"
}
t "an RSA signature of the module verifies with openssl" sign_and_verify 10 SHA256-RSA-PKCS
if [[ $BUILD == */asan ]]; then
    skip "an ECDSA signature of the module verifies with openssl" "pkcs11-tool reads memory that it freed when it writes an EC public key, which ends it under ASan"
else
    t "an ECDSA signature of the module verifies with openssl" sign_and_verify 11 ECDSA-SHA256
fi
for type in rsa:2048 rsa:3072 ec:P-256 ec:P-384 ec:P-521 ec:secp256k1 ec:brainpoolP384r1 ec:Ed25519 ec:X448 aes:128 aes:192 aes:256; do
    t "ringkeep key create $type" client key create demo --type "$type" --label "cli-$type" --pin-file "$(pin demo)"
done
listed() { client --json key list demo --pin-file "$(pin demo)" | grep -q "cli-aes:256"; }
t "ringkeep key list shows the generated key" listed
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$DIR/x.key" -out "$DIR/x.pem" -subj /CN=x -days 2 2>/dev/null
openssl x509 -in "$DIR/x.pem" -outform DER -out "$DIR/x.der"
openssl pkey -in "$DIR/x.key" -outform DER -out "$DIR/x.key.der"
t "pkcs11-tool stores a certificate" tool --login --pin env:PIN --write-object "$DIR/x.der" --type cert --label x --id aa
reads_back() { tool --read-object --type cert --label x --output-file "$DIR/back.der" && cmp "$DIR/back.der" "$DIR/x.der"; }
t "the certificate reads back unchanged without a login" reads_back
t "a private key is imported" tool --login --pin env:PIN --write-object "$DIR/x.key.der" --type privkey --label imported --id ab
imported_signs() {
    head -c 100 /dev/urandom >"$DIR/data"
    tool --login --pin env:PIN --sign --mechanism ECDSA-SHA256 --id ab --input-file "$DIR/data" --output-file "$DIR/sig" --signature-format openssl &&
        openssl dgst -sha256 -verify <(openssl x509 -in "$DIR/x.pem" -noout -pubkey) -signature "$DIR/sig" "$DIR/data"
}
t "the imported key signs" imported_signs
destroys() { tool --login --pin env:PIN --delete-object --type privkey --id ab && prints_no imported tool --login --pin env:PIN --list-objects --type privkey; }
t "the imported key is destroyed and no longer listed" destroys

# Calls the PKCS#11 functions directly, covering every key type and mechanism, output lengths and fork.
"$BUILD/tests/standalone/p11_ops" "$module" "$(pin demo)" || e2e_failed=1

reports_authorized() { admin m2 --json cluster unseal-from-peer | grep -q '"authorized"'; }
t "cluster unseal-from-peer at an authorized member changes nothing" reports_authorized

# Remote administration with --via, here through a relay on the same machine.
via() { "$BUILD/ringkeep" --via "$BUILD/ringkeep --socket $DIR/m2/ctl/admin.sock relay" --pins "$DIR/secrets/via" "$@"; }
via_status() { [ "$(via --json status | python3 -c 'import json,sys; print(json.load(sys.stdin)["name"])')" = m2 ]; }
t "status works through a --via relay" via_status
t "a password login works through a relay" via member invite --po-pin-file "$(pin po)"
t "a wrong password is refused through a relay" refused 4 via member invite --po-pin-file "$(pin demo)"
pinned() { grep -q 'relay$' "$DIR/secrets/via"; }
t "the core is pinned under the relay command" pinned
t "a --via command that exits at once is reported as unreachable" refused 3 "$BUILD/ringkeep" --via false status
t "a relay through a relay is a usage error" refused 2 "$BUILD/ringkeep" --via false relay

# -- invalid input --
PIN=wrong-password-x
wrong_pin() { tool --login --pin env:PIN --list-objects 2>&1 | grep -q CKR_PIN_INCORRECT; }
t "a wrong PIN gives CKR_PIN_INCORRECT" wrong_pin
PIN=$(cat "$(pin demo)")
t "the correct PIN works after a wrong one" tool --login --pin env:PIN --list-objects
t "an unknown command is a usage error" refused 2 admin m1 no such verb
t "an unknown keyring is not found" refused 5 client key list nowhere --pin-file "$(pin demo)"
t "a second init is refused" refused 6 admin m1 init again --so-pin-file "$(pin so-m1)"
t "a keyring with a label that exists is refused" refused 6 admin m1 keyring create demo --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "a wrong Crypto Officer password is an authentication error" refused 4 admin m1 keyring create other --co-pin-file "$(pin demo)" --password-pin-file "$(pin demo)"
loose() { cp "$(pin co)" "$DIR/loose" && chmod 644 "$DIR/loose" && refused 2 admin m1 cluster unseal --co-pin-file "$DIR/loose"; }
t "a PIN file that others can read is refused" loose
t "all members agree at the end" digests_agree
e2e_finish
