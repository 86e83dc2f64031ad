#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# NSS: modutil, certutil, symkeyutil, and pk12util, which must not be able to export a key.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
mkdir db && : >empty
certificates() { within certutil "$@" -d sql:db -f "$PIN_FILE" -h "$TOKEN"; }
t "certutil makes a database" within certutil -N -d sql:db --empty-password
t "modutil adds the module" within modutil -dbdir sql:db -add token -libfile "$MODULE" -force
shows() { within modutil -dbdir sql:db -list | tee /dev/stderr | grep -q "token: $TOKEN"; }
t "modutil shows the token" shows
head -c 1000 /dev/urandom >noise
t "certutil makes a CA with an RSA key" certificates -S -n ca -s CN=ca -x -t CTu,CTu,CTu -k rsa -g 2048 -m 1 -v 1 -2 -z noise < <(printf 'y\n0\ny\n')
t "certutil makes a server certificate with a P-256 key" certificates -S -n server -s CN=localhost -c "$TOKEN:ca" -t u,u,u -k ec -q nistp256 -m 2 -v 1 -z noise
certificates_listed() { certificates -L >list.txt && grep -q "^$TOKEN:ca" list.txt && grep -q "^$TOKEN:server" list.txt; }
t "certutil lists the CA and server certificates" certificates_listed
keys_listed() { certificates -K | tee /dev/stderr | grep -q "$TOKEN:server"; }
t "certutil lists the server's key" keys_listed
t "certutil creates a certificate request" certificates -R -s CN=request -k rsa -g 2048 -o request.der -z noise
request() { openssl req -inform DER -in request.der -noout -verify; }
t "openssl verifies certutil's certificate request" request
exported() { certificates -L -n "$TOKEN:server" -a >server.pem && certificates -L -n "$TOKEN:ca" -a >ca.pem && openssl verify -CAfile ca.pem server.pem; }
t "openssl verifies the server certificate" exported
symmetric() { within symkeyutil "$@" -d sql:db -f "$PIN_FILE" -h "$TOKEN"; }
t "symkeyutil makes an AES key" symmetric -K -n aes -t aes -s 32
symmetric_listed() { symmetric -L | tee /dev/stderr | grep -q aes; }
t "symkeyutil lists the AES key" symmetric_listed
kept() { ! within pk12util -o out.p12 -n "$TOKEN:server" -d sql:db -k "$PIN_FILE" -w "$PIN_FILE" && ! [ -s out.p12 ]; }
t "pk12util cannot export a private key" kept
cms() { # cmsutil signs with the server's key, and openssl verifies
    printf 'text' >text && within cmsutil -S -d sql:db -f "$PIN_FILE" -N "$TOKEN:server" -i text -o text.p7 -G &&
        openssl cms -verify -inform DER -in text.p7 -CAfile ca.pem -purpose any -out back && cmp back text
}
t "cmsutil signs" cms
t "certutil deletes the server certificate and its key" certificates -F -n "$TOKEN:server"
gone() { certificates -L >list.txt && ! grep -q "$TOKEN:server" list.txt; }
t "certutil no longer lists the deleted certificate" gone
e2e_finish
