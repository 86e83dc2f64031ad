#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The openssl command line and OpenSSL's pkcs11 provider, which Debian has from release 13 on.
# policies: readable_derived=1
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
if [ -z "$provider" ]; then
    skip "the pkcs11 provider" "the package pkcs11-provider is not installed"
    e2e_finish
fi
write_provider_conf openssl.cnf "pkcs11-module-token-pin = file:$WORK/pin"
write_provider_conf bare.cnf ""
write_provider_conf early.cnf "pkcs11-module-token-pin = file:$WORK/pin
pkcs11-module-load-behavior = early"
bare() { within env OPENSSL_CONF="$WORK/bare.cnf" openssl "$@" </dev/null; }

# -- keys ---------------------------------------------------------------------------------
makes() { # LABEL ID ALGORITHM [OPTIONS]
    ssl genpkey -propquery provider=pkcs11 -algorithm "$3" "${@:4}" -pkeyopt "pkcs11_uri:pkcs11:token=$TOKEN;object=$1;id=%$2" -out "$1.uri.pem"
}
t "genpkey makes an RSA pair" makes rsa 01 RSA -pkeyopt rsa_keygen_bits:2048
t "genpkey makes a P-256 pair" makes ca 02 EC -pkeyopt ec_paramgen_curve:P-256
t "genpkey makes a P-384 pair" makes server 03 EC -pkeyopt ec_paramgen_curve:P-384
t "genpkey makes an Ed25519 pair" makes ed 04 ED25519
# public LABEL: both objects must yield the same public key, once plain openssl has normalized the provider's output.
public() {
    ssl pkey -in "$(uri "$1")" -pubout -out given.pub && openssl pkey -pubin -in given.pub -pubout -out "$1.pub" &&
        ssl pkey -pubin -in "$(uri "$1" public)" -pubout -out again.pub && cmp "$1.pub" again.pub
}
for key in rsa ca server ed; do t "pkey gives the public key, $key" public "$key"; done
in_pem() { grep -q 'PKCS#11 PROVIDER URI' "$1.uri.pem" && ssl pkey -in "$1.uri.pem" -pubout -out given.pub && openssl pkey -pubin -in given.pub -pubout -out again.pub && cmp "$1.pub" again.pub; }
for key in rsa ca ed; do t "a PEM file with a PKCS#11 URI selects the key, $key" in_pem "$key"; done
listed() { ssl storeutl -keys -text "pkcs11:token=$TOKEN" | tee /dev/stderr | grep -c 'Private Key' | grep -qx 4; }
t "storeutl lists the keys" listed

# -- certificates --------------------------------------------------------------------------
request() { ssl req -new -key "$(uri "$1")" -subj /CN=localhost -out "$1.csr" && openssl req -in "$1.csr" -verify -noout; }
for key in rsa server ed; do t "req makes a request, $key" request "$key"; done
self() { ssl req -new -x509 -key "$(uri "$1")" -subj "/CN=$1" -days 30 -out "$1.pem" && openssl verify -CAfile "$1.pem" "$1.pem"; }
for key in rsa ca ed; do t "req makes a certificate, $key" self "$key"; done
issue() { # KEY CA NAME
    ssl x509 -req -in "$1.csr" -CA "$2.pem" -CAkey "$(uri "$2")" -set_serial 7 -days 30 -extfile openssl.cnf -extensions server -out "$3.pem" && openssl verify -CAfile "$2.pem" "$3.pem"
}
t "x509 signs a request, EC" issue server ca server
t "x509 signs a request, RSA" issue rsa rsa web
t "x509 signs a request, Ed25519" issue ed ed edge
by_ca() { # signs with `openssl ca`, which needs an index and a serial file
    mkdir -p made && : >index && echo 01 >serial &&
        printf '[ca]\ndefault_ca = own\n[own]\ndir = .\nnew_certs_dir = made\ndatabase = index\nserial = serial\ndefault_md = sha256\npolicy = any\n[any]\ncommonName = supplied\n' >ca.cnf &&
        ssl ca -batch -config ca.cnf -cert ca.pem -keyfile "$(uri ca)" -days 9 -in server.csr -out listed.pem -notext && openssl verify -CAfile ca.pem listed.pem
}
t "ca signs a request" by_ca
stored() { openssl x509 -in ca.pem -outform DER -out ca.der && user --write-object ca.der --type cert --label ca --id 02 && ssl storeutl -certs "$(uri ca cert)" | openssl x509 -noout -subject | grep -q 'CN *= *ca'; }
t "storeutl reads a certificate from the token" stored

# -- signing, encryption and derivation --
head -c 5000 /dev/urandom >data
head -c 32 data >short
dgst() { # KEY DIGEST [SIGOPTS]
    ssl dgst "-$2" -sign "$(uri "$1")" "${@:3}" -out sig data && openssl dgst "-$2" -verify "$1.pub" "${@:3}" -signature sig data
}
t "dgst signs, RSA PKCS#1" dgst rsa sha256
t "dgst signs, RSA-PSS" dgst rsa sha384 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest
t "dgst signs, ECDSA" dgst ca sha256
utl() { # KEY [OPTIONS]
    ssl pkeyutl -sign -inkey "$(uri "$1")" -in short -out sig "${@:2}" && openssl pkeyutl -verify -pubin -inkey "$1.pub" -in short -sigfile sig "${@:2}" &&
        ssl pkeyutl -verify -pubin -inkey "$(uri "$1" public)" -in short -sigfile sig "${@:2}"
}
t "pkeyutl signs and verifies, RSA" utl rsa -pkeyopt digest:sha256
t "pkeyutl signs and verifies, RSA-PSS" utl rsa -pkeyopt digest:sha256 -pkeyopt rsa_padding_mode:pss -pkeyopt rsa_pss_saltlen:32
t "pkeyutl signs and verifies, ECDSA" utl ca
t "pkeyutl signs and verifies, Ed25519" utl ed -rawin
decrypts() {
    ssl pkeyutl -encrypt -pubin -inkey "$(uri rsa public)" -in short -out secret "$@" && ssl pkeyutl -decrypt -inkey "$(uri rsa)" -in secret -out back "$@" && cmp short back
}
t "pkeyutl encrypts and decrypts, PKCS#1" decrypts
t "pkeyutl encrypts and decrypts, OAEP" decrypts -pkeyopt rsa_padding_mode:oaep
t "pkeyutl encrypts and decrypts, OAEP with SHA-256" decrypts -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 -pkeyopt rsa_mgf1_md:sha256
derives() {
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out other.key && openssl pkey -in other.key -pubout -out other.pub &&
        ssl pkeyutl -derive -inkey "$(uri ca)" -peerkey other.pub -out here && openssl pkeyutl -derive -inkey other.key -peerkey ca.pub -out there && cmp here there
}
t "pkeyutl derives an ECDH secret" derives
cms() { # KEY
    ssl cms -sign -binary -nodetach -in data -signer "$1.pem" -inkey "$(uri "$1")" -out cms.pem -outform PEM &&
        openssl cms -verify -binary -purpose any -CAfile "$1.pem" -in cms.pem -inform PEM -out back && cmp back data
}
t "cms signs, RSA" cms rsa
t "cms signs, ECDSA" cms ca
cms_opens() { openssl cms -encrypt -binary -aes256 -in data -out cms.pem -outform PEM "$1.pem" && ssl cms -decrypt -binary -in cms.pem -inform PEM -recip "$1.pem" -inkey "$(uri "$1")" -out back && cmp back data; }
t "cms decrypts, RSA" cms_opens rsa

# -- where the PIN comes from -----------------------------------------------------------------
t "the PIN can come from pin-source in the URI" bare pkeyutl -sign -inkey "$(uri ca);pin-source=file:$WORK/pin" -in short -out sig
t "the PIN can come from pin-value in the URI" bare pkeyutl -sign -inkey "$(uri ca)?pin-value=$PIN" -in short -out sig
no_pin() { ! bare pkeyutl -sign -inkey "$(uri ca)" -in short -out sig; }
t "signing fails without a PIN" no_pin
early() { within env OPENSSL_CONF="$WORK/early.cnf" openssl pkeyutl -sign -inkey "$(uri ca)" -in short -out sig; }
t "signing works when the provider loads the module early" early

# -- TLS and fork --
serve() { # PORT KEY CERTIFICATE OPTIONS
    OPENSSL_CONF=$WORK/openssl.cnf openssl s_server -key "$(uri "$2")" -cert "$3.pem" -accept "127.0.0.1:$1" -www -quiet "${@:4}" </dev/null >"s_server$1.log" 2>&1 &
    pids+=($!)
    until_true listens "$1" || { cat "s_server$1.log"; return 1; }
}
serve "$PORT" server server -tls1_3 -CAfile ca.pem -Verify 1 -verify_return_error
serve "$((PORT + 1))" rsa rsa -tls1_2
serve "$((PORT + 2))" ed edge -tls1_3
get() { within openssl s_client -connect "127.0.0.1:$1" -CAfile "$2.pem" -verify_return_error "${@:3}" </dev/null; }
ten() { for _ in $(seq 10); do get "$@" || return 1; done; }
mutual() { ssl s_client -connect "127.0.0.1:$PORT" -CAfile ca.pem -verify_return_error -cert server.pem -key "$(uri server)" </dev/null; }
t "s_server asks s_client for a certificate, TLS 1.3 with P-384" mutual
t "s_server, ten handshakes, TLS 1.2 with RSA" ten "$((PORT + 1))" rsa
t "s_server, ten handshakes, TLS 1.3 with Ed25519" ten "$((PORT + 2))" ed
# With this property query, the provider also runs the TLS key schedule, using CKM_HKDF_DATA.
serve "$((PORT + 3))" ca ca -tls1_3 -propquery '?provider=pkcs11'
t "s_server prefers the provider for everything, TLS 1.3" ten "$((PORT + 3))" ca
forks() { cc -o forks "$HERE/forks.c" -lcrypto && ssl version && within env OPENSSL_CONF="$WORK/openssl.cnf" ./forks "$(uri "$1")"; }
if command -v cc >/dev/null; then
    for key in rsa ca ed; do t "children sign after a fork, and so does their parent, $key" forks "$key"; done
else
    skip "children after a fork" "there is no compiler"
fi
e2e_finish
