# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of announced losses. They run `ringkeep` on a terminal, as the client and at the member in AT.
on_terminal() { # on_terminal PATTERN=ANSWER.. -- ARGUMENT..: a prompt without an answer fails
    local answers=()
    while [ "$1" != -- ]; do answers+=("$1") && shift; done
    "${here:?}/tests/lib/typist.py" "${answers[@]}" -- "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" \
        --socket "$DIR/${AT:-m1}/ctl/admin.sock" --pins "$DIR/secrets/cores" "${@:2}"
}
person() { on_terminal "type the name=$2" "password=$(cat "$(pin "$1")")" -- "${@:3}"; } # person PIN NAME ARGUMENT..
unasked() { on_terminal "password=$(cat "$(pin "$1")")" -- "${@:2}"; }                   # unasked PIN ARGUMENT..
as_script() { on_terminal -- "$@"; }
one_line() { "$@" 2>&1 | tr '\n' ' '; return "${PIPESTATUS[0]}"; }
warning_of() { "$@" --dry-run --json | json 'd.get("warning", "none")'; }
