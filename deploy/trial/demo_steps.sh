# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The steps that the demos share: creating a CA and a server certificate with the openssl command and its PKCS#11
# provider or engine, running four `openssl s_server` processes with a key in the keyring, and loading them with
# TLS handshakes. Source it after lib.sh.
work=$(mktemp -d)
pids=()
load=
deaths >"$work/earlier"
# Cleans up at exit, and fails if a process died that the demo did not kill.
demo_end() {
    local died
    died=$(deaths "$work/expected" "${RINGKEEP_DEATH_LOG:-}" | grep -vxFf "$work/earlier") || true
    for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || true; done
    rm -rf "$work"
    [ -z "$died" ] || fail "a process died unexpectedly; see $(where_logs)"$'\n'"$died"
}
trap demo_end EXIT
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
DEMO_TOKEN=demo
PIN_FILE=$DIR/secrets/demo.pin

# Selects OpenSSL's PKCS#11 provider if it is installed, and the engine otherwise.
choose_adapter() {
    export PKCS11_PROVIDER_MODULE=$BUILD/libringkeep-pkcs11.so PKCS11_MODULE_PATH=$BUILD/libringkeep-pkcs11.so
    if openssl list -providers -provider pkcs11 &>/dev/null; then
        adapter=provider key_options=(-provider default -provider pkcs11) ca_key_options=("${key_options[@]}")
    elif openssl engine pkcs11 &>/dev/null; then
        adapter=engine key_options=(-engine pkcs11 -keyform engine) ca_key_options=(-engine pkcs11 -CAkeyform engine)
    else
        fail "openssl can load neither a PKCS#11 provider nor an engine; install pkcs11-provider, or libengine-pkcs11-openssl for OpenSSL 3"
    fi
}
write_openssl_conf() {
    cat >"$work/openssl.cnf" <<EOF
[req]
distinguished_name = dn
x509_extensions = ca
[dn]
[ca]
basicConstraints = critical,CA:true
keyUsage = critical,keyCertSign,cRLSign
subjectKeyIdentifier = hash
[server]
basicConstraints = critical,CA:false
subjectAltName = DNS:localhost
extendedKeyUsage = serverAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
EOF
}
ssl() { OPENSSL_CONF="$work/openssl.cnf" openssl "$@"; }
uri() { printf 'pkcs11:token=%s;object=%s;type=private;pin-source=file:%s' "$DEMO_TOKEN" "$1" "$PIN_FILE"; }
ringkeep() { "$BUILD/ringkeep" --config "$RINGKEEP_CONF" "$@"; }
quietly() { # runs a command, and shows its output only on failure
    "$@" >"$work/log" 2>&1 || { cat "$work/log" >&2; fail "$1 $2 $3"; }
}

make_certificates() {
    local run_id ca
    run_id=$(date +%s)
    ca=demo-ca-$run_id server=demo-server-$run_id
    choose_adapter
    write_openssl_conf
    echo "1. keys $ca and $server in the keyring"
    ringkeep key create "$DEMO_TOKEN" --type ec:P-256 --label "$ca" --pin-file "$PIN_FILE" >/dev/null
    ringkeep key create "$DEMO_TOKEN" --type ec:P-256 --label "$server" --pin-file "$PIN_FILE" >/dev/null
    echo "2. a CA certificate, by openssl req and its PKCS#11 $adapter"
    quietly ssl req -new -x509 "${key_options[@]}" -key "$(uri "$ca")" -subj "/CN=$ca" -days 30 -extensions ca -out "$work/ca.pem"
    echo "3. a server certificate, signed by it"
    quietly ssl req -new "${key_options[@]}" -key "$(uri "$server")" -subj "/CN=localhost" -out "$work/server.csr"
    quietly ssl x509 -req -in "$work/server.csr" "${ca_key_options[@]}" -CAkey "$(uri "$ca")" -CA "$work/ca.pem" -set_serial "$run_id" -days 30 \
        -extfile "$work/openssl.cnf" -extensions server -out "$work/server.pem"
    echo "4. checked with plain openssl, without $adapter or module"
    openssl verify -x509_strict -CAfile "$work/ca.pem" "$work/server.pem" | sed "s|$work/||"
}

ports=()
listening() { python3 -c 'import socket,sys; [socket.create_connection(("127.0.0.1", int(p)), 1).close() for p in sys.argv[1:]]' "${ports[@]}"; }
start_servers() {
    local i port
    for i in 1 2 3 4; do
        port=$((14433 + i + ${BASE:-0}))
        OPENSSL_CONF="$work/openssl.cnf" openssl s_server "${key_options[@]}" -key "$(uri "$server")" -cert "$work/server.pem" \
            -accept "127.0.0.1:$port" -www -quiet -tls1_3 </dev/null >"$work/server$i.log" 2>&1 &
        pids+=($!)
        ports+=("$port")
    done
    wait_for 20 "the servers to listen" listening
}

start_load() { # start_load SECONDS
    python3 "$(dirname "${BASH_SOURCE[0]}")/tls_load.py" "$work/ca.pem" "$1" "${ports[@]}" >"$work/result" 2>"$work/errors" &
    load=$!
    pids+=("$load")
}
load_runs() { kill -0 "$load" 2>/dev/null; }
stop_load() { kill -TERM "$load" 2>/dev/null || true; }
# Waits for the load to end, and fails if a client saw an error.
end_load() {
    local code=0
    wait "$load" || code=$?
    cat "$work/errors" >&2
    echo "   $(cat "$work/result")"
    [ "$code" -eq 0 ] || { tail -n 3 "$work"/server*.log >&2; fail "a client saw an error"; }
    echo "done: no client saw an error"
}

now() { echo "   $(date +%T) $*"; }
