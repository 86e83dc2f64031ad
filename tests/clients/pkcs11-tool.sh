#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# OpenSC's pkcs11-tool: its built-in tests, keys of every type, certificates and PINs.
# --derive reads the derived secret, which the keyring's policy must allow:
# policies: readable_derived=1
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
t "finds the token" tool --list-token-slots
t "lists mechanisms" tool --list-mechanisms
no_errors() { "$@" >test.log 2>&1; cat test.log; grep -q '^No errors' test.log; }
t "--test passes on an empty token" no_errors user --test
t "makes an RSA pair" pair rsa:2048 rsa 01
t "makes a P-256 pair" pair EC:prime256v1 p256 02
t "makes a P-384 pair" pair EC:secp384r1 p384 03
t "makes a P-521 pair" pair EC:secp521r1 p521 04
t "makes an Ed25519 pair" pair EC:edwards25519 ed 05
t "makes an AES key" user --keygen --key-type aes:32 --label aes --id 06
t "--test passes with keys of every type" no_errors user --test
signs_too() { sed -n '/^Signatures/,/^Verify/p' test.log | grep -E '^ *(RSA-PKCS|SHA256-RSA-PKCS): OK'; }
t "--test exercises RSA signatures" signs_too
threads() { user --test-threads INGISLT0GM0 --test-threads INGISLT0GM0 --test-threads INGISLT0GM0 --test-threads INGISLT0GM0; }
t "--test-threads passes with four threads" threads
t "--test-fork passes" tool --test-fork

head -c 1000 /dev/urandom >data
signs() { # LABEL-ID MECHANISM OPENSSL-DIGEST
    user --sign --mechanism "$2" --id "$1" --input-file data --output-file sig --signature-format openssl &&
        tool --read-object --type pubkey --id "$1" --output-file pub.der &&
        openssl dgst "-$3" -verify <(openssl pkey -pubin -inform DER -in pub.der) "${@:4}" -signature sig data
}
t "signs, SHA256-RSA-PKCS" signs 01 SHA256-RSA-PKCS sha256
t "signs, SHA256-RSA-PKCS-PSS" signs 01 SHA256-RSA-PKCS-PSS sha256 -sigopt rsa_padding_mode:pss
# Exports the public key with GnuTLS. pkcs11-tool 0.23 has a use-after-free when it exports an EC key, and libp11 0.4
# finds no keys in a token that contains an Ed25519 key.
public_key() { # LABEL
    GNUTLS_PIN=$PIN within p11tool --batch --provider="$MODULE" --login --export-pubkey "$(p11tool_uri);object=$1;type=private" --outfile pub.pem
}
raw_ecdsa() { # LABEL ID DIGEST
    openssl dgst "-$3" -binary data >digest && user --sign --mechanism ECDSA --id "$2" --input-file digest --output-file sig --signature-format openssl &&
        public_key "$1" &&
        openssl dgst "-$3" -verify pub.pem -signature sig data
}
t "signs, ECDSA of a digest, P-256" raw_ecdsa p256 02 sha256
t "signs, ECDSA of a digest, P-384" raw_ecdsa p384 03 sha384
t "signs, ECDSA of a digest, P-521" raw_ecdsa p521 04 sha512
t "signs, EDDSA" user --sign --mechanism EDDSA --id 05 --input-file data --output-file sig
decrypts() {
    head -c 100 data >short && tool --read-object --type pubkey --id 01 --output-file pub.der &&
        openssl pkeyutl -encrypt -pubin -keyform DER -inkey pub.der -in short -out secret "${@:2}" &&
        user --decrypt --mechanism "$1" --id 01 --input-file secret --output-file back && cmp short back
}
t "decrypts, RSA-PKCS" decrypts RSA-PKCS
derives() {
    openssl ecparam -name prime256v1 -genkey -noout -out peer.pem && openssl pkey -in peer.pem -pubout -outform DER -out peer.der &&
        user --keypairgen --key-type EC:prime256v1 --label dh --id 07 --usage-derive &&
        user --derive --mechanism ECDH1-DERIVE --id 07 --input-file peer.der --output-file derived && [ -s derived ]
}
t "derives, ECDH1" derives
t "hashes, SHA256" tool --hash --mechanism SHA256 --input-file data --output-file hash
same_hash() { cmp hash <(openssl dgst -sha256 -binary data); }
t "the SHA-256 hash matches openssl's" same_hash
t "generates random bytes" tool --generate-random 64 --output-file random

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout x.key -out x.pem -subj /CN=x -days 2 2>/dev/null
openssl x509 -in x.pem -outform DER -out x.der
openssl pkey -in x.key -outform DER -out x.key.der
t "writes a certificate" user --write-object x.der --type cert --label x --id 20
reads_back() { tool --read-object --type cert --label x --output-file back.der && cmp back.der x.der; }
t "reads a certificate without a login" reads_back
t "imports an EC key" user --write-object x.key.der --type privkey --label imported --id 20
imported_signs() {
    openssl dgst -sha256 -binary data >digest && user --sign --mechanism ECDSA --id 20 --input-file digest --output-file sig --signature-format openssl &&
        openssl dgst -sha256 -verify <(openssl x509 -in x.pem -noout -pubkey) -signature sig data
}
t "the imported key signs" imported_signs
openssl genrsa -out r.key 2048 2>/dev/null && openssl pkey -in r.key -outform DER -out r.key.der
t "imports an RSA key" user --write-object r.key.der --type privkey --label imported-rsa --id 21
t "writes a data object" user --write-object data --type data --label blob --application-label app
reads_data() { user --read-object --type data --label blob --output-file back && cmp back data; }
t "reads the data object back" reads_data
t "sets an object's id" user --set-id 22 --type cert --id 20
t "destroys a key" user --delete-object --type privkey --id 21
gone() { prints_no imported-rsa user --list-objects --type privkey; }
t "a destroyed key is no longer listed" gone
wrong_pin() { PIN=wrong-pin-wrong user --list-objects 2>&1 | grep -q CKR_PIN_INCORRECT; }
t "a wrong PIN gives CKR_PIN_INCORRECT" wrong_pin
printf '%s' "$PIN-new" >new && NEW_PIN=$(cat new) && export NEW_PIN
t "the user changes the PIN" tool --login --pin env:PIN --change-pin --new-pin env:NEW_PIN
new_pin() { PIN=$NEW_PIN user --list-objects; }
t "the user logs in with the changed PIN" new_pin
t "the SO sets the user's PIN" tool --login --login-type so --so-pin env:SO_PIN --init-pin --pin env:PIN
t "the user logs in with the PIN that the SO set" user --list-objects
e2e_finish
