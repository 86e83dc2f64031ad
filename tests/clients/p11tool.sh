#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# GnuTLS: p11tool and certtool.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
export GNUTLS_PIN=$PIN GNUTLS_SO_PIN=$SO_PIN
p11() { within p11tool --batch --provider="$MODULE" "$@"; }
cert() { within certtool --provider="$MODULE" "$@"; }
uri=$(p11tool_uri)
t "lists the token" p11 --list-token-urls
t "makes an RSA pair" p11 --login --generate-privkey=rsa --bits=2048 --label=rsa --id=01 "$uri"
t "makes an EC pair" p11 --login --generate-privkey=ecdsa --curve=secp256r1 --label=ec --id=02 "$uri"
t "makes an Ed25519 pair" p11 --login --generate-privkey=ed25519 --label=ed --id=03 "$uri"
lists() { p11 --login --list-privkeys "$uri" | tee /dev/stderr | grep -q 'Label: rsa'; }
t "lists private keys" lists
t "signs and verifies, RSA" p11 --login --test-sign "$uri;object=rsa"
t "signs and verifies, RSA-PSS" p11 --login --test-sign --sign-params=rsa-pss "$uri;object=rsa"
t "signs and verifies, ECDSA" p11 --login --test-sign "$uri;object=ec"
printf 'cn = "ca"\nca\ncert_signing_key\nexpiration_days = 30\n' >ca.tmpl
printf 'cn = "localhost"\ndns_name = "localhost"\ntls_www_server\nsigning_key\nexpiration_days = 30\n' >server.tmpl
t "certtool makes a CA certificate" cert --generate-self-signed --load-privkey "$uri;object=rsa;type=private" --load-pubkey "$uri;object=rsa;type=public" --template ca.tmpl --outfile ca.pem
t "certtool creates a certificate request" cert --generate-request --load-privkey "$uri;object=ec;type=private" --load-pubkey "$uri;object=ec;type=public" --template server.tmpl --outfile server.csr
t "certtool signs a request with the CA's key" cert --generate-certificate --load-request server.csr --load-ca-certificate ca.pem --load-ca-privkey "$uri;object=rsa;type=private" --template server.tmpl --outfile server.pem
t "openssl verifies the chain" openssl verify -CAfile ca.pem server.pem
t "writes a certificate" p11 --login --write --load-certificate=server.pem --label=server --id=02 "$uri"
exports() { p11 --export "$uri;object=server;type=cert" >back.pem && cmp <(openssl x509 -in back.pem -outform DER) <(openssl x509 -in server.pem -outform DER); }
t "exports a certificate without a login" exports
t "writes a secret key" p11 --login --write --secret-key=00112233445566778899aabbccddeeff --label=secret "$uri"
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out x.key 2>/dev/null
t "writes a private key" p11 --login --write --load-privkey=x.key --label=written --id=07 "$uri"
openssl pkey -in x.key -pubout -out x.pub
t "writes a public key" p11 --login --write --load-pubkey=x.pub --label=written --id=07 "$uri"
t "the written key signs" p11 --login --test-sign "$uri;object=written"
t "exports the public key" p11 --login --export-pubkey "$uri;object=ec;type=private" --outfile=pub.pem
gnutls-serv --port "$PORT" --provider "$MODULE" --x509certfile server.pem --x509keyfile "$uri;object=ec;type=private" --disable-client-cert --http --quiet </dev/null >serv.log 2>&1 &
pids+=($!)
serve() {
    until_true listens "$PORT" || { cat serv.log; return 1; }
    within gnutls-cli --x509cafile ca.pem --port "$PORT" localhost </dev/null
}
t "gnutls-serv completes a TLS handshake with a token key" serve
t "deletes a certificate" p11 --login --delete "$uri;object=server;type=cert"
t "deletes a key" p11 --login --delete "$uri;object=written;type=private"
gone() { prints_no 'Label: written' p11 --login --list-privkeys "$uri"; }
t "a deleted key is no longer listed" gone
set_pin() { GNUTLS_PIN=$PIN-2 p11 --initialize-pin "$uri"; }
t "the SO sets the user's PIN" set_pin
new_pin() { GNUTLS_PIN=$PIN-2 p11 --login --test-sign "$uri;object=ec"; }
t "the user signs with the PIN that the SO set" new_pin
e2e_finish
