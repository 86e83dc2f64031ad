# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of old passwords and exempt clients, on the KRCO of the keyring demo. Source it after e2e.sh.
# Clients are directories of $DIR, and passwords are named as for `pin`.
# shellcheck source=tests/lib/apply.sh
. "${here:?}/tests/lib/apply.sh"
cd "$DIR" || exit 1
po=(--po-pin-file "$(pin po)")
register() {
    local name
    for name; do admin m1 client register "$name" --out "$DIR/$name" "${po[@]}" || return; done
    admin m1 keyring assign demo "$@" "${po[@]}"
}
as() { "$BUILD/ringkeep" --config "$DIR/$1/ringkeep.conf" --pin-file "$(pin "$2")" "${@:3}"; } # as CLIENT PASSWORD COMMAND...
log_in() { as "$1" "$2" key list demo; }
is_wrong() { refused_text 4 'wrong password' log_in "$@"; }
is_delayed() { refused_text 4 'attempt is delayed' log_in "$@"; }
each() { # each FUNCTION PASSWORD CLIENT...
    local name
    for name in "${@:3}"; do "$1" "$name" "$2" || return; done
}
step() { # step COMMAND PASSWORD [NEW_PASSWORD]
    local options=(--force)
    [ "$1" = end-old ] || options=(--new-pin-file "$(pin "$3")")
    admin "${AT:-m1}" app "$1" "${FOR:-demo-client}" --out "${FOR:-rotated}" --role "${ROLE:-krco}" "${po[@]}" \
        --password-pin-file "$(pin "$2")" "${options[@]}"
}
old_use_is() { # old_use_is CLIENT REASON
    is "$(admin "${AT:-m1}" --json app passwords demo | jq -r --arg name "$1" '.rows[]? | select(.name == $name).reason')" "$2"
}
warnings() { admin "${AT:-m1}" --json status | grep -c -m 1 'old password of keyring demo (krco) still works'; }
officer_attempts() { admin m1 --json keyring roles demo | jq '.rows[] | select(.role == "krco").tries_left'; }
# stay NAME CLIENT PASSWORD: starts an application that logs in once, and runs until `leave NAME`. Do not call inside t.
stay() {
    while [ -d "$DIR" ] && [ ! -e "$DIR/$1.end" ]; do echo sign && nap 0.2; done |
        RINGKEEP_CONF=$DIR/$2/ringkeep.conf foreign "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin "$3")" >"$1.log" 2>&1 &
    t "the application $1 signs" wait_ok 30 "a signature" grep -qx 0x0 "$1.log"
}
leave() { touch "$DIR/$1.end"; }
keeps_signing() {
    wait_ok 30 "more signatures" awk -v had="$(wc -l <"$1.log")" 'END { exit NR < had + 2 }' "$1.log" && no_match -v -x -e ready -e 0x0 "$1.log"
}
is_logged_out() { wait_ok 30 "a refusal" grep -q -v -x -e ready -e 0x0 "$1.log"; }
