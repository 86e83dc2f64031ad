# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of `ringkeep app`, which work in $DIR. Source it after e2e.sh.
# shellcheck source=tests/lib/apply.sh
. "${here:?}/tests/lib/apply.sh"
cd "$DIR" || exit 1
umask 022
MODULE=$BUILD/libringkeep-pkcs11.so
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
app() { admin m1 app "$@" </dev/null; }
add() { app add "$@" "${po[@]}" "${co[@]}"; }
rotate() { app rotate "$@" "${po[@]}"; }
replace() { app replace "$@" "${po[@]}"; }
shown() { is "$(app show "$1" --json | jq -r ".$2")" "$3"; } # shown APPLICATION FIELD VALUE
as_app() { "$BUILD/ringkeep" --config "$1/ringkeep.conf" --pin-file "$1/pin" "${@:2}"; } # as_app DIRECTORY COMMAND...
signs() { as_app "$1" sign "${2:-$1}" tls --in "$here/VERSION" --out "$1.sig"; }          # signs DIRECTORY [KEYRING]
attempts() { admin m1 --json keyring roles "$1" | jq -r '[.rows[] | "\(.role)=\(.tries_left)"] | join(" ")'; }
has_all_attempts() { is "$(attempts "$1")" 'krso=10 krco=10 cu=10'; }
# After logins in quick succession, a member keeps an attempt reserved for a moment. A spent one does not return.
unspent() { wait_ok 10 "the reserved attempts to be returned" has_all_attempts "$1"; }
lines_of() { add "$@" --json | jq -er '.lines[]'; }
# hello_verifies DIRECTORY KEYRING KEY: checks what the printed OpenSSL line wrote.
hello_verifies() {
    as_app "$1" key export-public "$2" "$3" --out public.pem &&
        echo hello | openssl dgst -sha256 -verify public.pem -signature hello.sig
}
wrap_data() { # wrap_data COMMAND KEYRING: prepares the keys and the file that session_keys needs
    "$1" key create "$2" --type aes:256 --usage wrap --label kek && "$1" key create "$2" --type aes:256 --extractable --label data &&
        "$1" key wrap "$2" data --with kek --out data.wrapped
}
session_keys() { RINGKEEP_DEBUG=1 RINGKEEP_CONF=$1 foreign python3 "$here/tests/lib/session_keys.py" "$MODULE" "${@:2}"; }
as_crypto_user() { RINGKEEP_CONF=$1 foreign python3 "$here/tests/lib/crypto_user.py" "$MODULE" "${@:2}"; }
