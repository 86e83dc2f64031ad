#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests `key attest`, and `key verify-attestation` after the member has stopped.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export MEMBERS=1
t "a member is up" up
mkdir -m 700 "$DIR/files" && cd "$DIR/files" || exit 1
umask 077
key() { client key "$1" demo "${@:2}" --pin-file "$(pin demo)"; }
core=$(member_field m1 fingerprint)
verify() { "$BUILD/ringkeep" key verify-attestation "$@"; }

pairs=(ec:P-256 ec:Ed25519 rsa:2048)
if openssl_has_ml_kem; then
    t "the cluster supports ML-DSA" retry_ok 30 "the member has told what it can do" key create --type ml-dsa:44 --label probe --if-absent
    pairs+=(ml-dsa:87)
fi
attests() { key create --type "$1" --label "$1" && key attest "$1" --nonce 00ff --out "$1.json"; }
attests_pair() { attests "$1" && key export-public "$1" --out "$1.pub"; }
for type in "${pairs[@]}"; do t "a key of the type $type is attested" attests_pair "$type"; done
t "an AES key is attested" attests aes:256
named() { key create orders --type ec:P-256 && key rotate orders && key attest orders@1 >named.json && key export-public orders@1 --out named.pub; }
t "a named key's version is attested" named
imported() {
    openssl genpkey -algorithm ED25519 -out own.key && key import own.key --label own &&
        refused_text 1 'cannot be attested' key attest own
}
t "an imported key is refused" imported
extractable() { key create --type aes:256 --label loose --extractable && refused_text 1 'cannot be attested' key attest loose; }
t "an extractable key is refused" extractable
t "the member stops" stop_member m1

has_public_key() { verify "$1.json" --core "another, $core" --out attested.pub && cmp attested.pub "$1.pub"; }
for type in "${pairs[@]}" named; do t "the attestation of $type has its public key" has_public_key "$type"; done
states() {
    is "$(verify aes:256.json --core "$core" --nonce 00FF --json |
        json 'str([d[n] for n in "label bits usage generated_here extractable cloning_allowed nonce".split()])')" \
        "['aes:256', 256, ['encrypt', 'decrypt'], True, False, False, '00ff']"
}
t "it states the key's attributes and the keyring's policies" states
t "a secret key has no public key" refused_text 2 'has no public key to write' verify aes:256.json --core "$core" --out none
t "another core is refused" refused_text 1 'which --core does not name' verify named.json --core "${core%?},"
t "another nonce is refused" refused_text 1 'has another nonce' verify aes:256.json --core "$core" --nonce 00
t "a missing nonce is refused" refused_text 1 'has another nonce' verify named.json --core "$core" --nonce 00
json 'd["attestation"]' <aes:256.json | base64 -d >signed
changed() {
    printf '{"attestation": "%s"}' "$(sed s/aes:256/aes:512/ signed | base64 -w 0)" >changed.json &&
        refused_text 1 'is no attestation, or was changed' verify changed.json --core "$core"
}
t "a changed label is refused" changed
saved() { sed '1s/^/\xef\xbb\xbf/; s/$/\r/' named.json >saved.json && verify saved.json --core "$core"; }
t "a byte-order mark and CRLF do no harm" saved
by_openssl() { # follows the layout in proto/key/attestation.h
    { printf '\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00' && head -c 58 signed | tail -c 32; } >identity.der &&
        head -c -64 signed >statement && tail -c 64 signed >signature &&
        openssl pkeyutl -verify -pubin -keyform DER -inkey identity.der -rawin -in statement -sigfile signature
}
t "openssl verifies the signature" by_openssl
e2e_finish
