# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the keys of narrowed.py. Source it after e2e.sh.
export MEMBERS=1 RINGKEEP_CONF=$DIR/client/ringkeep.conf
step() { foreign python3 -B "${here:?}/tests/lib/narrowed.py" "$BUILD/libringkeep-pkcs11.so" demo "$(pin "${PIN:-demo}")" "$@" 2>&1; }
officer() { client "$@" --pin-file "$(pin demo)"; }
narrowed() { is "$(officer key show demo "$1" --json | jq -r 'select(.ok).narrowed // ["nothing"] | join(" ")')" "$2"; } # LABEL NAMES
reports() { # reports COUNT PATTERN STEP...: a new process prints exactly so many lines, all of which match
    local out
    out=$(step "${@:3}") || { echo "$out"; return 1; }
    echo "$out"
    is "$(grep -c . <<<"$out") $(grep -cE "^ringkeep: $2" <<<"$out")" "$1 $1"
}
