# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Gateways for the keyring `demo` of a cluster from up.sh. Each has the directory $DIR/NAME, and NAME begins with
# "gateway". Source it after lib.sh.

# shellcheck source=deploy/trial/quoted.sh
. "$(dirname "${BASH_SOURCE[0]}")/trial/quoted.sh"

gateway() { "$BUILD/ringkeep-gateway" --config "$DIR/$1/gateway.conf" "${@:2}"; }

gateway_pid() {
    local pid
    pid=$(cat "$DIR/$1/gateway.pid" 2>/dev/null) || return 1
    grep -qzxF -e "$DIR/$1/gateway.conf" -e "$(realpath "$DIR/$1")/gateway.conf" "/proc/$pid/cmdline" 2>/dev/null &&
        printf '%s\n' "$pid"
}

gateway_configure() ( # gateway_configure NAME PORT: transit at PORT, monitoring at PORT + 1
    install -d -m 700 "$DIR/$1" && cd "$DIR/$1" || return
    [ -f gateway.conf ] || "$BUILD/ringkeep-gateway" --config gateway.conf setup --no-start --address "127.0.0.1:$2" \
        --keyring demo --client ../client/ringkeep.conf --pin-file ../secrets/demo.pin >/dev/null
)

gateway_has_settled() { grep -q 'serving keyring' "$DIR/$1/gateway.log" || ! kill -0 "$2"; }
gateway_start() {
    local pid
    gateway_pid "$1" >/dev/null && return 0
    : >"$DIR/$1/gateway.log"
    WATCH_PID_FILE=$DIR/$1/gateway.pid setsid "${repo:?}/deploy/trial/watch.sh" "$DIR/$1" \
        "$BUILD/ringkeep-gateway" --config "$DIR/$1/gateway.conf" </dev/null >>"$DIR/$1/gateway.log" 2>&1 &
    pid=$!
    disown
    (wait_for 20 "$1 to log in" gateway_has_settled "$1" "$pid") && gateway_pid "$1" >/dev/null && return 0
    tail -n 3 "$DIR/$1/gateway.log" >&2
    echo "error: $1 did not start; its settings are in $DIR/$1/gateway.conf" >&2
    return 1
}

gateway_stop() {
    local pid
    pid=$(gateway_pid "$1") || return 0
    kill -TERM "$pid"
    for _ in $(seq 1 150); do
        gateway_pid "$1" >/dev/null || return 0
        nap 0.1
    done
    kill -KILL "$pid"
}

gateway_write_token() { gateway "$1" root-token --ttl 0 >"$DIR/$1/token" 2>>"$DIR/$1/gateway.log"; }
# Writes NAME/env, and NAME/token with a root token that never expires.
gateway_write_env() (
    umask 077
    [ -s "$DIR/$1/token" ] || (wait_for 10 "a token" gateway_write_token "$1") ||
        fail "cannot issue a token: $(tail -n 1 "$DIR/$1/gateway.log")"
    printf 'export %s=%s\n' VAULT_ADDR "$(quoted "https://$(sed -n '/^\[transit/,/^\[/s/^listen *= *//p' "$DIR/$1/gateway.conf")")" \
        VAULT_CACERT "$(quoted "$DIR/$1/ca.crt")" VAULT_TOKEN_FILE "$(quoted "$DIR/$1/token")" \
        VAULT_TOKEN "$(quoted "$(<"$DIR/$1/token")")" >"$DIR/$1/env"
)

gateway_up() { gateway_configure "$1" "$2" && gateway_start "$1" && gateway_write_env "$1"; }
