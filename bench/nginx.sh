#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures nginx's full TLS 1.3 handshakes with the same key in Ringkeep, in SoftHSM and in a file. Both tokens are
# reached through OpenSSL's provider. Part of `make bench-servers`; it starts a cluster of its own.
#
#   bench/nginx.sh [BUILD_DIRECTORY]
#
# The argument selects another build to measure, such as a release's. Debian 12 lacks the provider, so nginx and its
# clients run in a root with Debian 13 there. Variables: those of bench/lib.sh, and CONNECTIONS.
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
CONNECTIONS=${CONNECTIONS:-8} port=$((BASE + 80)) host=()
if [ "$(debian_release)" = 12 ]; then
    [ -z "$(release_unavailable_reason)" ] || { echo "skip nginx: it needs Debian 13, but $(release_unavailable_reason)"; exit 0; }
    release_make 13 >&2
    host=(in_release 13)
fi
"${host[@]}" "$here/deploy/install.sh" image nginx >&2
as_server() { # PLACE COMMAND...
    "${host[@]}" env OPENSSL_CONF="$DIR/$1.cnf" RINGKEEP_CONF="$DIR/client/ringkeep.conf" SOFTHSM2_CONF="$DIR/softhsm/softhsm2.conf" "${@:2}"
}

# The settings are those of docs/integrations/openssl.md. SoftHSM crashes if it is finalized at exit.
write_openssl_conf() { # PLACE MODULE PIN_FILE [SETTING]
    printf '%s\n' "$(<"$3")" >"$DIR/$1.pin"
    printf '%s\n' 'openssl_conf = init' '[init]' 'providers = providers' '[providers]' 'default = usual' 'pkcs11 = pkcs11' \
        '[usual]' 'activate = 1' '[pkcs11]' 'activate = 1' "pkcs11-module-path = $2" "pkcs11-module-token-pin = file:$DIR/$1.pin" \
        'pkcs11-module-cache-keys = false' 'pkcs11-module-encode-provider-uri-to-pem = true' "${4:-}" >"$DIR/$1.cnf"
}
make_key() { # NAME ID OPTIONS...: writes NAME.crt, and NAME.PLACE for each place of the key
    openssl req -x509 "${@:3}" -noenc -subj /CN=localhost -keyout "$DIR/$1.file" -out "$DIR/$1.crt" 2>/dev/null
    "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" key import demo "$DIR/$1.file" --label "$1" --id "$2" --pin-file "$DIR/secrets/demo.pin" >/dev/null
    as_server file softhsm2-util --import "$DIR/$1.file" --token peer --label "$1" --id "$2" --pin "$(<"$DIR/softhsm/pin")" >/dev/null
    as_server ringkeep openssl pkey -in "pkcs11:token=demo;object=$1;type=private" -out "$DIR/$1.ringkeep"
    as_server softhsm openssl pkey -in "pkcs11:token=peer;object=$1;type=private" -out "$DIR/$1.softhsm"
}

write_nginx_conf() { # KEY PLACE
    cat >"$DIR/nginx.conf" <<END
user $(id -un); worker_processes $(nproc); daemon off; pid $DIR/nginx.pid;
env OPENSSL_CONF; env RINGKEEP_CONF; env SOFTHSM2_CONF; events {}
http { access_log off; $(printf "%s_temp_path $DIR/temp; " client_body proxy fastcgi uwsgi scgi)
server { listen 127.0.0.1:$port ssl reuseport; ssl_protocols TLSv1.3; ssl_session_cache off; ssl_session_tickets off;
ssl_certificate $DIR/$1.crt; ssl_certificate_key $DIR/$1.$2; return 200; } }
END
}
serves() { curl -fsS --noproxy '*' --cacert "$DIR/$1.crt" --resolve "localhost:$port:127.0.0.1" "https://localhost:$port"; }
# Prints one client's handshakes per second. s_time ends at a failed handshake, and rounds its own duration.
client_rate() { # PORT SECONDS
    local began=$EPOCHREALTIME out
    out=$(openssl s_time -connect "127.0.0.1:$1" -new -time "$2") || return
    awk -v began="$began" -v now="$EPOCHREALTIME" '/real seconds/ { print $1 / (now - began) }' <<<"$out"
}
clients_rate() { # SECONDS
    "${host[@]}" bash -c "$(declare -f client_rate); for _ in {1..$CONNECTIONS}; do client_rate $port $1 & done; wait" |
        awk -v clients="$CONNECTIONS" '{ sum += $1 } END { printf "%.0f", sum; exit NR != clients }' ||
        fail "a handshake failed: $(tail -n 3 "$DIR/nginx.log")"
}
measure() { # KEY PLACE: sets rate[PLACE]
    local server
    write_nginx_conf "$1" "$2"
    as_server "$2" /usr/sbin/nginx -c "$DIR/nginx.conf" -e "$DIR/nginx.log" &
    server=$!
    wait_for 20 "nginx's start" test -s "$DIR/nginx.pid"
    bench_pids=("$(<"$DIR/nginx.pid")")
    wait_for 20 "a page from nginx" serves "$1"
    clients_rate 1 >/dev/null # every worker logs in
    rate[$2]=$(clients_rate "$SECONDS_EACH")
    stop_started
    wait "$server"
}

cluster_up
soft_setup
cp "$BUILD/libringkeep-pkcs11.so" "$DIR/" # the root has a build directory of its own
: >"$DIR/file.cnf"
write_openssl_conf ringkeep "$DIR/libringkeep-pkcs11.so" "$DIR/secrets/demo.pin"
write_openssl_conf softhsm "$softhsm" "$DIR/softhsm/pin" 'pkcs11-module-quirks = no-deinit no-operation-state'
make_key p256 01 -newkey ec -pkeyopt ec_paramgen_curve:P-256
make_key rsa2048 02 -newkey rsa:2048
declare -A rate
for key in p256 rsa2048; do
    for place in softhsm ringkeep file; do measure "$key" "$place"; done
    awk -v key="$key" '{ printf "bench nginx_%s ratio=%.3f ops=%d errors=0 softhsm_ops=%d file_ops=%d\n", key, $1 / $2, $1, $2, $3 }' \
        <<<"${rate[ringkeep]} ${rate[softhsm]} ${rate[file]}"
done
