# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Makes certificates with openssl, and reads what a keyring holds through PKCS#11. Works in the current directory.
ring() { client "$1" "$2" demo "${@:3}" --pin-file "$(pin demo)"; }
new_key() { openssl ecparam -name prime256v1 -genkey -noout -out "$1.key"; }
issue() { # NAME DAYS [ISSUER]: writes NAME.crt for NAME.key, which it generates if needed
    { [ -e "$1.key" ] || new_key "$1"; } &&
        openssl req -x509 -utf8 -key "$1.key" -subj "/CN=$1" -days "$2" ${3:+-CA "$3.crt" -CAkey "$3.key"} -out "$1.crt"
}
objects() { ring key list --objects --linearizable --json | jq -c '.rows[]'; }
classes() { objects | jq -rs --arg l "$1" '[.[] | select(.label == $l) | .class] | sort | join(",")'; }
has() { is "$(classes "$1")" "$2"; }
p11() { RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo "$@"; }
serves() { # LABEL [FILE]: exactly one certificate has the label, and it is the file's
    is "$(classes "$1" | grep -o certificate)" certificate &&
        p11 --read-object --type cert --label "$1" | cmp - <(openssl x509 -in "${2:-$1.crt}" -outform DER)
}
stores_nothing() { # CODE PATTERN COMMAND...
    local before
    before=$(objects) && refused_text "$@" && is "$(objects)" "$before"
}
race() { # COMMAND...: runs it four times at once, with a number in place of {}, and prints the sorted exit codes
    local i
    for i in 1 2 3 4; do
        { "${@//\{\}/$i}" >&2; echo $?; } &
    done | sort | paste -sd' '
}
ends_with() { is "$(race "${@:2}")" "$1"; }
add_crypto_user() {
    (umask 077 && echo the-first-password >first) && ring role set cu --new-pin-file first &&
        client keyring password demo --role cu --pin-file first --new-pin-file "$(pin demo)"
}
