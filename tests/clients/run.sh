#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make clients [ONLY=x] [SHORT=yes]`: runs Debian applications side by side against a fresh SoftHSM token and a
# fresh keyring of a running cluster. Three of them then keep running while the leader is killed every five seconds.
# client.sh describes each script's environment. differences.def lists the expected differences; any other fails.
# SHORT runs only the scripts in short.txt, and KEEP=1 keeps the run's directory. Last line: N passed, N failed, N
# skipped.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
HERE=$PWD/tests/clients
ONLY=${ONLY:-}
SHORT=${SHORT:-}
chosen() { # names of the scripts to run
    local name
    if [ -n "$SHORT" ]; then
        grep -v '^#' "$HERE/short.txt"
    else
        for name in "$HERE"/*.sh; do
            case $(basename "$name" .sh) in run | client | sides | kills | nginx_lib | debian13) ;; *) basename "$name" .sh ;; esac
        done
    fi | grep -e "$ONLY"
}
needs_13() { grep -qx '# debian: 13' "$HERE/$1.sh"; }
mapfile -t clients < <(chosen)
for client in "${clients[@]}"; do
    if [ -z "${CLIENTS_ISOLATED:-}" ] && needs_13 "$client"; then
        "$HERE/debian13.sh" install || exit 1
        break
    fi
done
with_kills() { [ -z "$SHORT" ] && [[ kills == *$ONLY* ]]; }
if [ -z "${CLIENTS_ISOLATED:-}" ] && { [[ " ${clients[*]} " == *" go "* ]] || with_kills; }; then
    "$HERE/go/build.sh" || exit 1
fi
# Run in a private network namespace, so that the applications' ports cannot conflict with others.
if [ "$(id -u)" -eq 0 ] && [ -z "${CLIENTS_ISOLATED:-}" ]; then
    CLIENTS_ISOLATED=1 exec unshare -n -- bash -c 'ip link set lo up; exec "$0"' "$PWD/tests/clients/run.sh"
fi
# shellcheck source=tests/lib/e2e.sh
. tests/lib/e2e.sh
# shellcheck source=tests/clients/sides.sh
. tests/clients/sides.sh
export HERE
# one SIDE CLIENT PORT: runs the client's script against a fresh token on that side.
one() {
    local side=$1 client=$2 code root=()
    WORK=$DIR/$side/$client/work PORT=$3
    mkdir -p "$WORK"
    chmod 755 "$DIR/$side" "$DIR/$side/$client" "$WORK"
    export WORK PORT
    "${side}_token" "$client" || { echo "not ok has a token"; return; }
    if needs_13 "$client"; then root=("$HERE/debian13.sh" run); fi
    foreign timeout -k 10 600 "${root[@]}" "$HERE/$client.sh" </dev/null
    code=$?
    if [ "$code" -le 1 ]; then echo "ok the script runs to completion"; else
        echo "exit $code"
        echo "not ok the script runs to completion"
    fi
}
both() { # CLIENT PORT: runs both sides in parallel
    local side own=()
    for side in softhsm ringkeep; do
        mkdir -p "$DIR/$side/$1"
        (one "$side" "$1" "$2") >"$DIR/$side/$1/log" 2>&1 &
        own+=($!)
        set -- "$1" $(($2 + 10))
    done
    wait "${own[@]}"
}
if ! clients_world >"$DIR.log" 2>&1; then
    cat "$DIR.log"
    rm -f "$DIR.log"
    echo "not ok clients: no cluster to work on"
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
fi
rm -f "$DIR.log"
port=32000 # above the cluster's ports and below the ephemeral range
echo "             SoftHSM  Ringkeep"
for client in "${clients[@]}"; do
    both "$client" "$port"
    port=$((port + 20))
    python3 "$HERE/evaluate.py" "$DIR" "$client" | tee -a "$DIR/verdicts"
done
# shellcheck source=tests/clients/kills.sh
if with_kills; then . "$HERE/kills.sh"; kills | tee -a "$DIR/verdicts"; fi
passed=$(grep -c '^ok ' "$DIR/verdicts")
failed=$(grep -c '^not ok ' "$DIR/verdicts")
skipped=$(grep -c '^skip ' "$DIR/verdicts")
[ -z "${KEEP:-}" ] || echo "kept $DIR"
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ] || { e2e_failed=1; exit 1; }
