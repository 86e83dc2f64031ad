#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# nginx and pkcs11-tool use a virtual slot while a cluster falls silent, dies, returns and catches up.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "the HA group is created" make_group
[ -e "$HA_CONF.ha" ] || exit 1
t "the real slots are hidden" grouped hagroup only on
t "the recovery mode is set to relogin" grouped hagroup recover demo-ha relogin
t "the second group member becomes a standby" grouped hagroup standby demo-ha demo@1 on
load_begin
load_end
t "the standby serves nothing while the first cluster is up" load_says 'second=0$'
load_begin
signal_cluster STOP
load_end
signal_cluster CONT
t "the standby takes over from an unresponsive cluster" load_says 'second=[1-9]'
sed -n 's/^longest/# &/p' "$DIR"/{sign,queue}.out

export RINGKEEP_CONF=$HA_CONF PKCS11_MODULE_PATH=$BUILD/libringkeep-pkcs11.so
tool() { foreign pkcs11-tool --module "$PKCS11_MODULE_PATH" --token-label demo-ha --pin "$(cat "$HA_PIN")" "$@"; }
pair() { tool --keypairgen --key-type EC:prime256v1 --usage-sign --label "$1" --id "$2"; }
ha_state() {
    foreign python3 -c '
import ctypes as c, os, struct
m, state = c.CDLL(os.environ["PKCS11_MODULE_PATH"]), c.create_string_buffer(1056)
functions = c.POINTER(c.CFUNCTYPE(c.c_ulong, c.c_void_p))()  # entry 0 is the version, and entry 1 is C_Initialize
m.C_GetFunctionList(c.byref(functions))
assert functions[1](None) == 0 and m.CA_GetHAState(c.c_ulong(100000000), state) == 0
print(*struct.unpack("48xL24xL960xL", state), len(os.listdir("/proc/self/task")))'
}
t "pkcs11-tool creates a key" pair tls 01
t "pkcs11-tool creates an AES key" tool --keygen --key-type AES:32 --sensitive --private --label doomed
uri="pkcs11:token=demo-ha;object=tls;type=private;pin-value=$(cat "$HA_PIN")" port=$((BASE + 1789))
t "openssl self-signs a certificate through the virtual slot" foreign openssl req -new -x509 -engine pkcs11 -keyform engine -key "$uri" -subj /CN=localhost \
    -addext subjectAltName=DNS:localhost -out "$DIR/tls.pem"
cat >"$DIR/nginx.conf" <<END
user $(id -un); daemon off; pid nginx.pid; ssl_engine pkcs11; env RINGKEEP_CONF; events {}
http {
    access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    server { listen 127.0.0.1:$port ssl; ssl_protocols TLSv1.3; ssl_certificate tls.pem; ssl_certificate_key "engine:pkcs11:$uri"; return 200; }
}
END
foreign exec nginx -p "$DIR" -c "$DIR/nginx.conf" -e stderr </dev/null &
ha_pids+=($!)
wait_for 5 nginx test -s "$DIR/nginx.pid"
t "nginx serves TLS through the virtual slot" env REST_MS=50 python3 "$here/deploy/trial/tls_load.py" "$DIR/tls.pem" 0.3 "$port"
REST_MS=50 python3 "$here/deploy/trial/tls_load.py" "$DIR/tls.pem" 300 "$port" >"$DIR/handshakes" 2>&1 &
ha_pids+=($!)
t "the serving cluster is killed" kill_cluster
t "CA_GetHAState reports the lost cluster without starting a thread" is "$(ha_state)" "224 0 2 1"
t "pkcs11-tool creates a key during the outage" pair late 02
t "pkcs11-tool destroys a key during the outage" tool --delete-object --type secrkey --label doomed
t "the cluster returns" start_cluster
t "nginx's calls synchronize the returned cluster" repeat_until 15 "the new key" 'grep -w late' as_user key list demo --linearizable
t "the destroyed key is gone from both clusters" both lacks doomed
# no retry: the command is a status check, which fails while the members differ
t "all group members are up to date" wait_ok 15 "recovery" grouped hagroup list demo-ha --check
t "the second cluster is killed" second kill_cluster
t "pkcs11-tool signs in parts with the new key" tool --sign --id 02 -m ECDSA-SHA256 -f openssl -i "$here/LICENSE" -o "$DIR/sig"
t "the new public key is exported" grouped key export-public demo-ha late --out "$DIR/late.pem"
t "OpenSSL accepts the signature" openssl dgst -sha256 -verify "$DIR/late.pem" -signature "$DIR/sig" "$here/LICENSE"
kill "${ha_pids[-1]}"
wait "${ha_pids[-1]}"
sed 's/^/# /' "$DIR/handshakes"
t "no TLS handshake failed during either outage" grep -E 'handshakes=[1-9][0-9]* errors=0' "$DIR/handshakes"
e2e_finish
