#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The openssl command line and libp11's engine: req, x509, dgst, pkeyutl, s_server.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
write_openssl_conf
t "an RSA key pair is generated" pair rsa:2048 rsa 01
t "a P-256 key pair is generated" pair EC:prime256v1 ca 02
t "a P-384 key pair is generated" pair EC:secp384r1 server 03
use=(-engine pkcs11 -keyform engine)
t "req makes a CA certificate" self_signed ca ca.pem
t "req creates a certificate request" ssl req -new "${use[@]}" -key "$(key_uri server)" -subj /CN=localhost -out server.csr
t "x509 signs a request with the CA's key" ssl x509 -req -in server.csr -engine pkcs11 -CAkeyform engine -CAkey "$(key_uri ca)" -CA ca.pem -set_serial 7 -days 30 \
    -extfile openssl.cnf -extensions server -out server.pem
t "plain openssl verifies the chain" openssl verify -x509_strict -CAfile ca.pem server.pem
t "req makes an RSA certificate" self_signed rsa rsa.pem
head -c 5000 /dev/urandom >data
dgst() { # LABEL CERTIFICATE DIGEST [SIGOPTS]
    ssl dgst "-$3" "${use[@]}" -sign "$(key_uri "$1")" "${@:4}" -out sig data &&
        openssl x509 -in "$2" -noout -pubkey >pub.pem && openssl dgst "-$3" -verify pub.pem "${@:4}" -signature sig data
}
t "dgst signs, RSA PKCS#1" dgst rsa rsa.pem sha256
t "dgst signs, RSA PKCS#1 with SHA-512" dgst rsa rsa.pem sha512
t "dgst signs, RSA-PSS" dgst rsa rsa.pem sha256 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:32
t "dgst signs, ECDSA P-256" dgst ca ca.pem sha256
t "dgst signs, ECDSA P-384" dgst server server.pem sha384
decrypts() {
    head -c 100 data >short && openssl pkeyutl -encrypt -certin -inkey rsa.pem -in short -out secret "$@" &&
        ssl pkeyutl -decrypt "${use[@]}" -inkey "$(key_uri rsa)" -in secret -out back "$@" && cmp short back
}
t "pkeyutl decrypts, PKCS#1" decrypts
t "pkeyutl decrypts, OAEP" decrypts -pkeyopt rsa_padding_mode:oaep
t "pkeyutl decrypts, OAEP with SHA-256" decrypts -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256
cms() {
    ssl cms -sign -binary -nodetach -in data -signer rsa.pem "${use[@]}" -inkey "$(key_uri rsa)" -out cms.pem -outform PEM &&
        openssl cms -verify -binary -purpose any -CAfile rsa.pem -in cms.pem -inform PEM -out back && cmp back data
}
t "cms signs" cms
serve() { # CERTIFICATE LABEL PORT OPTION
    OPENSSL_CONF=$WORK/openssl.cnf openssl s_server "${use[@]}" -key "$(key_uri "$2")" -cert "$1" -accept "127.0.0.1:$3" -www -quiet "$4" </dev/null >"s_server$3.log" 2>&1 &
    pids+=($!)
    until_true listens "$3" || { cat "s_server$3.log"; return 1; }
}
serve server.pem server "$PORT" -tls1_3
serve rsa.pem rsa "$((PORT + 1))" -tls1_2
get() { # PORT CAFILE OPTION
    within openssl s_client -connect "127.0.0.1:$1" -CAfile "$2" -verify_return_error "$3" </dev/null
}
twenty() { for _ in $(seq 20); do get "$@" || return 1; done; }
t "s_server, twenty handshakes, TLS 1.3 with P-384" twenty "$PORT" ca.pem -tls1_3
t "s_server, twenty handshakes, TLS 1.2 with RSA" twenty "$((PORT + 1))" rsa.pem -tls1_2
e2e_finish
