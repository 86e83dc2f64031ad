#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# HAProxy terminates TLS with keys that it reaches through OpenSSL's pkcs11 provider.
# debian: 13
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
PATH=$PATH:/usr/sbin
# With the key cache, some of a new worker's first concurrent handshakes fail, on either token.
write_provider_conf openssl.cnf "pkcs11-module-token-pin = file:$WORK/pin
pkcs11-module-cache-keys = false"
certified() { # LABEL ID ALGORITHM OPTION: HAProxy looks for the key of NAME.pem in NAME.pem.key
    ssl genpkey -propquery provider=pkcs11 -algorithm "$3" -pkeyopt "$4" -pkeyopt "pkcs11_uri:pkcs11:token=$TOKEN;object=$1;id=%$2" -out "$1.pem.key" &&
        grep -q 'PKCS#11 PROVIDER URI' "$1.pem.key" &&
        ssl req -new -x509 -key "$1.pem.key" -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1 -days 30 -out "$1.pem"
}
t "an RSA key in the token has a certificate" certified rsa 01 RSA rsa_keygen_bits:2048
t "a P-256 key in the token has a certificate" certified ec 02 EC ec_paramgen_curve:P-256
configure() { # TEXT [GLOBAL_LINES]
    cat >haproxy.cfg <<END
global
    nbthread 4
    maxconn 100
    ${2:-}
frontend web
    mode http
    timeout client 60s
    bind 127.0.0.1:$PORT ssl crt $WORK/rsa.pem
    bind 127.0.0.1:$((PORT + 1)) ssl crt $WORK/ec.pem
    http-request return status 200 content-type text/plain string "$1\n"
END
}
configure first
LD_PRELOAD=$preload OPENSSL_CONF=$WORK/openssl.cnf haproxy -W -db -f "$WORK/haproxy.cfg" &
pids+=($!)
t "HAProxy starts" until_true listens "$((PORT + 1))"
serves() { # TEXT KEY COUNT [CURL_OPTIONS]: each request has a full handshake, and eight run at once
    local port=$PORT
    [ "$2" = rsa ] || port=$((PORT + 1))
    within curl --no-progress-meter --noproxy '*' --http1.1 -H 'Connection: close' --no-sessionid --parallel --parallel-immediate --parallel-max 8 \
        --cacert "$2.pem" "${@:4}" "https://127.0.0.1:$port/[1-$3]" | grep -cx "$1" | grep -x "$3"
}
for key in rsa ec; do
    t "TLS 1.2, $key" serves first "$key" 1 --tls-max 1.2
    t "100 handshakes of TLS 1.3 on four threads, $key" serves first "$key" 100 --tlsv1.3
done
reloaded() { # TEXT [GLOBAL_LINES]
    local old
    old=$(xargs <"/proc/${pids[0]}/task/${pids[0]}/children") && configure "$@" && kill -USR2 "${pids[0]}" &&
        until_true test ! -e "/proc/$old" && serves "$1" rsa 20 && serves "$1" ec 20
}
t "a reload keeps the keys" reloaded second
if [ "$(id -u)" -eq 0 ]; then
    mkdir empty
    t "a worker signs in a chroot, as another user" reloaded third "chroot $WORK/empty"$'\n'"user nobody"
else
    skip "a worker in a chroot" "only root can change its root"
fi
e2e_finish
