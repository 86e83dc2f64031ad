# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/stc_*.sh. Source after tests/lib/e2e.sh. The client `secure` uses STC, and `client` does not.
register_secure() {
    admin m1 client register secure --out "$DIR/secure" --stc --keyring demo --po-pin-file "$(pin po)" --pin-file "$(pin demo)"
}
secure() { "$BUILD/ringkeep" --config "$DIR/secure/ringkeep.conf" "$@" --pin-file "$(pin demo)"; }
plain() { client "$@" --pin-file "$(pin demo)"; }
# application CLIENT MARKER: starts tests/standalone/stc_client, replacing any running one. Do not call inside t.
application() {
    exec 7<&- 8>&-
    rm -f "$DIR/to" "$DIR/from" && mkfifo "$DIR/to" "$DIR/from"
    "$BUILD/tests/standalone/stc_client" "$DIR/$1/ringkeep.conf" demo "$(pin demo)" "$2" <"$DIR/to" >"$DIR/from" &
    exec 8>"$DIR/to" 7<"$DIR/from"
}
gives() { # gives RESULT COMMAND...: the application answers each COMMAND with RESULT
    local command line
    for command in "${@:2}"; do
        echo "$command" >&8
        read -r -t 90 line <&7
        is "$command $line" "$command $1" || return
    done
}
