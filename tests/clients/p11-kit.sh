#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# p11-kit: its server exposes the module to applications over a socket.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
t "a P-256 key pair is generated" pair EC:prime256v1 ec 01
t "an RSA key pair is generated" pair rsa:2048 rsa 02
sock=$(mktemp -u /tmp/p11-kit.XXXXXX)
p11-kit server --foreground --name "$sock" --provider "$MODULE" "pkcs11:token=$TOKEN" </dev/null >server.log 2>&1 &
pids+=($!)
serving() { until_true test -S "$sock" && return 0; cat server.log; return 1; }
t "the p11-kit server starts" serving
export P11_KIT_SERVER_ADDRESS=unix:path=$sock
server_end() { client_end; rm -f "$sock"; }
trap server_end EXIT
remote=$(find /usr/lib -name p11-kit-client.so | head -n 1)
far() { within pkcs11-tool --module "$remote" --token-label "$TOKEN" "$@"; }
t "the token is listed through the p11-kit socket" far --list-token-slots
keys_seen() { far --login --pin env:PIN --list-objects --type privkey | tee /dev/stderr | grep -q 'ec$'; }
t "private keys are listed through the p11-kit socket" keys_seen
head -c 32 /dev/urandom >digest
signs() {
    far --login --pin env:PIN --sign --mechanism ECDSA --id 01 --input-file digest --output-file sig --signature-format openssl &&
        tool --read-object --type pubkey --id 02 --output-file pub.der && write_openssl_conf &&
        ssl pkey -engine pkcs11 -inform engine -in "$(key_uri ec)" -pubout -out pub.pem && openssl pkeyutl -verify -pubin -inkey pub.pem -in digest -sigfile sig
}
t "signing works through the p11-kit socket" signs
decrypts() {
    tool --read-object --type pubkey --id 02 --output-file pub.der && openssl pkeyutl -encrypt -pubin -keyform DER -inkey pub.der -in digest -out secret &&
        far --login --pin env:PIN --decrypt --mechanism RSA-PKCS --id 02 --input-file secret --output-file back && cmp digest back
}
t "decryption works through the p11-kit socket" decrypts
t "key generation works through the p11-kit socket" far --login --pin env:PIN --keypairgen --key-type EC:secp384r1 --label far --id 03
there() { tool --list-objects --type pubkey | grep -q "label: *far"; }
t "a key generated through the socket is visible directly" there
t "p11tool works through the socket" within p11tool --provider "$remote" --batch --list-all "pkcs11:token=$TOKEN"
# Mounts a module file over p11-kit's configuration directory, in a private mount namespace.
listed() {
    mkdir -p modules && echo "module: $MODULE" >modules/own.module
    # shellcheck disable=SC2016
    within unshare -m -- bash -c 'mount --bind "$0" "$1" && exec p11-kit list-modules' "$PWD/modules" "$(pkg-config --variable=p11_module_configs p11-kit-1)" |
        tee /dev/stderr | grep -qE "^ +token: $TOKEN"
}
t "p11-kit lists the module's token" listed
e2e_finish
