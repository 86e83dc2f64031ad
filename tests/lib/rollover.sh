# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the SMK rollover tests; source after e2e.sh. AT selects the member that receives the commands.
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)") krco=(--pin-file "$(pin demo)")
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

rollover() { admin "${AT:-m1}" smk rollover "$@"; }
start() { rollover start "${po[@]}" "${co[@]}" "$@"; }
end() { rollover end --confirm "$(cluster_label)" "${po[@]}"; }
field() { [[ $(rollover status --json) =~ \"$1\":\ \"?([^\",}]*) ]] && echo "${BASH_REMATCH[1]}"; }
field_is() { [ "$(field "$1")" = "$2" ]; }
reaches() { wait_ok 10 "$1 to be $2" field_is "$1" "$2" || { rollover status; return 1; }; }
finish() { reaches phase "ready to end" && end; }
roll() { start "$@" && finish; }
sign() { client sign "$1" "$2" --mechanism ECDSA_SHA256 --in "$0" --out "$DIR/signature" "${krco[@]}"; }
# add_keyring LABEL: creates a keyring with demo's password and a key pair named "key".
add_keyring() {
    admin m1 keyring create "$1" "${co[@]}" --password-pin-file "$(pin po)" && admin m1 keyring assign "$1" demo-client "${po[@]}" &&
        client keyring password "$1" --pin-file "$(pin po)" --new-pin-file "$(pin demo)" &&
        client key create "$1" --type ec:P-256 --label key "${krco[@]}"
}

# application_begin starts two PKCS#11 applications that each log in once. Until application_end, one signs, and the
# other keeps multi-part operations open. Do not call either function inside t.
stays() { foreign "$BUILD/tests/standalone/p11_stays" "$1" demo "$(pin demo)" >"$DIR/application.$2" 2>&1; }
until_end() { while [ -d "$DIR" ] && [ ! -e "$DIR/end" ]; do "$@" && nap 0.02; done; }
application_begin() { # MODULE [COMMAND that is repeated between the parts]
    until_end echo sign | stays "$1" signs &
    signer=$!
    { printf 'begin\nmore\n' && until_end "${@:2}"; printf 'more\nend\n'; } | stays "$1" parts &
    application=$!
    for part in signs parts; do t "a background application starts: $part" wait_ok 20 "its first calls" awk 'END { exit NR < 3 }' "$DIR/application.$part"; done
}
application_saw_no_error() { no_match -v -x -e ready -e 0x0 "$DIR"/application.*; }
application_end() {
    touch "$DIR/end"
    wait "$signer" && wait "$application"
    t "the application ends normally" is $? 0
    t "none of the application's $(grep -c 0x "$DIR/application.signs") calls failed, with one login" application_saw_no_error
}
