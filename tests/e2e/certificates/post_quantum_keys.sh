#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests ML-DSA, SLH-DSA and ML-KEM from the command line against stock openssl: signatures, a CA whose key never
# leaves the keyring, imported keys and a shared secret. Debian 12's OpenSSL lacks these algorithms, so there the
# script checks the error messages instead.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
export MEMBERS=1
t "a member is up" up
W=$DIR/files
mkdir -m 700 "$W" && cd "$W" || exit 1
umask 077
echo hello >small
head -c 300000 /dev/urandom >big
use() { client "$1" demo "${@:2}" --pin-file "$(pin demo)"; }
key() { client key "$1" demo "${@:2}" --pin-file "$(pin demo)"; }
make() { key create --type "$1" --label "$2"; }
cert() { client cert sign demo "$@" --pin-file "$(pin demo)"; }

t "a P-384 CA key is generated" make ec:P-384 old
# A throwaway key signs each draft. authorityKeyIdentifier = none keeps its identifier out of the certificate.
printf 'basicConstraints = critical, CA:true\nkeyUsage = keyCertSign\nsubjectKeyIdentifier = hash\nauthorityKeyIdentifier = none\n' >ca.ext
draft() { # SUBJECT PUBLIC OUT
    openssl genpkey -algorithm ED25519 -out once.key &&
        openssl x509 -new -subj "/CN=$1" -force_pubkey "$2" -key once.key -days 30 -extfile ca.ext -out "$3"
}
public() { key export-public "$1" --out "$1.pub"; }
by_ec() { public old && draft old old.pub old.draft && cert old --in old.draft --out old.crt && openssl verify -CAfile old.crt old.crt; }
t "openssl verifies a certificate signed with the P-384 key" by_ec
t "cert sign refuses input that is not a certificate" refused_text 1 'is not a certificate; ' cert old --in small
t "an AES key is generated" make aes:256 secret
none() { refused_text 5 "no object 'secret'" cert secret --in old.draft; }
t "cert sign ignores secret keys" none

if ! openssl_has_ml_kem; then
    t "ML-DSA key generation is refused if the member's OpenSSL lacks it" refused_text 1 'OpenSSL' make ml-dsa:65 ca
    t "the refusal of ML-KEM names the required OpenSSL version" refused_text 1 '3\.5 \(Debian 13\)' make ml-kem:768 kem
    printf '%064d' 1 >seed
    t "importing an ML-DSA seed is refused if the client's OpenSSL lacks it" refused_text 1 'requires OpenSSL 3\.5 \(Debian 13\)' key import seed --type ml-dsa:65
    skip "ML-DSA, SLH-DSA and ML-KEM" "OpenSSL has them since 3.5, in Debian 13"
    e2e_finish
fi

able() { make ml-dsa:65 ca; }
t "an ML-DSA-65 key pair is generated" retry_ok 30 "the member has told what it can do" able
t "an SLH-DSA key pair is generated" make slh-dsa:sha2-128f hash
t "an ML-KEM-768 key pair is generated" make ml-kem:768 kem
signs() { # LABEL FILE
    use sign "$1" --in "$2" --out sig && use verify "$1" --in "$2" --signature sig &&
        public "$1" && openssl pkeyutl -verify -pubin -inkey "$1.pub" -rawin -in "$2" -sigfile sig
}
t "openssl verifies ML-DSA" signs ca small
t "openssl verifies SLH-DSA" signs hash small
t "openssl verifies pure ML-DSA of a large file" signs ca big
longer() { cat big small | refused_text 1 'signature' use verify ca --in - --signature sig; }
t "that signature does not fit a longer file" longer
t "pure SLH-DSA refuses a large file" refused_text 1 'limit of a single-part mechanism' use sign hash --in big
hashed() { use sign ca --in big --mechanism HASH_ML_DSA_SHA512 --out sig && use verify ca --in big --mechanism HASH_ML_DSA_SHA512 --signature sig; }
t "HashML-DSA signs and verifies a large file" hashed
t "HashML-DSA signs and verifies a small file" eval 'use sign ca --in small --mechanism HASH_ML_DSA_SHA512 --out sig && use verify ca --in small --mechanism HASH_ML_DSA_SHA512 --signature sig'

# -- a CA -----------------------------------------------------------------------------------------
printf 'authorityKeyIdentifier = none\n' >leaf.ext
root() { draft "Post-quantum CA" ca.pub ca.draft && cert ca --in ca.draft --out ca.crt && openssl verify -CAfile ca.crt ca.crt; }
t "an ML-DSA key signs its own root certificate" root
leaf() {
    openssl genpkey -algorithm ML-DSA-44 -out leaf.key && openssl pkey -in leaf.key -pubout -out leaf.pub &&
        openssl x509 -new -set_issuer "/CN=Post-quantum CA" -set_subject /CN=leaf -force_pubkey leaf.pub -key once.key -days 9 -extfile leaf.ext -out leaf.draft &&
        cert ca --in leaf.draft --out leaf.crt && openssl verify -CAfile ca.crt leaf.crt && openssl x509 -in leaf.crt -noout -text | grep -q 'Signature Algorithm: ML-DSA-65'
}
t "stock openssl verifies a certificate issued by the ML-DSA root" leaf
t "an ML-KEM key cannot sign certificates" refused_text 1 'cannot sign certificates' cert kem --in ca.draft

# -- keys from files --------------------------------------------------------------------------------
imported() { # ALGORITHM LABEL
    openssl genpkey -algorithm "$1" -out "$2.key" && key import "$2.key" --label "$2" && use sign "$2" --in small --out sig &&
        openssl pkey -in "$2.key" -pubout -out own.pub && openssl pkeyutl -verify -pubin -inkey own.pub -rawin -in small -sigfile sig && public "$2" && cmp own.pub "$2.pub"
}
t "an ML-DSA key is imported from PKCS#8 and signs" imported ML-DSA-87 alien
t "an SLH-DSA key is imported from PKCS#8 and signs" imported SLH-DSA-SHAKE-128f shake
seed() {
    head -c 32 /dev/urandom >seed && key import seed --type ml-dsa:44 --label seeded && use sign seeded --in small --out sig && public seeded &&
        openssl genpkey -algorithm ML-DSA-44 -pkeyopt "hexseed:$(hex <seed)" -out seeded.key && openssl pkey -in seeded.key -pubout | cmp - seeded.pub &&
        openssl pkeyutl -verify -pubin -inkey seeded.pub -rawin -in small -sigfile sig
}
t "an ML-DSA key imported from a seed matches OpenSSL's" seed
seedless() {
    OPENSSL_CONF=/dev/null openssl pkey -provparam ml-dsa.output_formats=priv-only -in alien.key -out bare.key &&
        refused_text 1 'its seed, which is required' key import bare.key --label bare
}
t "an ML-DSA key without its seed cannot be imported" seedless

# -- key encapsulation --
mac() { use sign "$1" --in small --mechanism SHA256_HMAC --out "$1.mac"; }
both() {
    key encapsulate kem --out sent --label here --type hmac:256 && key decapsulate kem --in sent --label there --type hmac:256 &&
        mac here && mac there && cmp here.mac there.mac
}
t "encapsulation and decapsulation give the same secret" both
keeps_capsule() { cp sent earlier && refused_text 6 "label 'here'" key encapsulate kem --out sent --label here && cmp sent earlier; }
t "a repeated encapsulation keeps the key and its file" keeps_capsule
decapsulates() { for _ in 1 2 3 4; do { key decapsulate kem --in sent --label raced >&2; echo $?; } & done | sort | paste -sd' '; }
t "one of four decapsulations takes a label" is "$(decapsulates)" '0 6 6 6'
with_openssl() { # openssl holds the private key
    openssl genpkey -algorithm ML-KEM-768 -out their.key && openssl pkey -in their.key -pubout -out their.pub && key import their.pub --label their &&
        key encapsulate their --out sent --label ours --type hmac:256 && openssl pkeyutl -decap -inkey their.key -in sent -secret secret &&
        mac ours && openssl dgst -sha256 -mac HMAC -macopt "hexkey:$(hex <secret)" -binary small | cmp - ours.mac
}
t "openssl decapsulates the same secret" with_openssl
t "encapsulation refuses a secret size other than 256 bits" refused_text 2 'produces 256-bit secrets' key encapsulate kem --out sent --type aes:128
twice() { application_key demo kem && refused_text 2 'names several keys' key encapsulate kem --out sent && application_key demo ca && refused_text 2 'names several keys' cert ca --in ca.draft; }
t "encapsulate and cert sign refuse an ambiguous key label" twice
t "the module passes the PKCS#11 3.2 post-quantum conformance checks" env RINGKEEP_CONF="$DIR/client/ringkeep.conf" "$BUILD/tests/conformance/conformance" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" pqc

# -- unwrapped keys --
allow_wrapping() { renew_demo private_wrap=1 && key create --type aes:256 --usage wrap --label kek; }
t "private keys may be wrapped" allow_wrapping
unwraps() { # TYPE LABEL
    key create --type "$1" --label original --extractable && public original && key wrap original --with kek --out wrapped &&
        key destroy original && key unwrap --with kek --in wrapped --type "$1" --label "$2" | grep 'public key' &&
        public "$2" && cmp original.pub "$2.pub"
}
t "an unwrapped ML-DSA key has its public key" unwraps ml-dsa:87 ca
t "that pair signs and verifies" signs ca small
t "an unwrapped SLH-DSA key has its public key" unwraps slh-dsa:sha2-128f hash
t "an unwrapped ML-KEM key has its public key" unwraps ml-kem:768 kem
t "that pair agrees on a secret" both
e2e_finish
