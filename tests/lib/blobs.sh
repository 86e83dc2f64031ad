# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Keyrings for the tests and the benchmark of blobs and cloning. All have the password of `demo`.
as_user() { "$BUILD/ringkeep" --config "${CONF:-$DIR/client/ringkeep.conf}" --pin-file "$DIR/secrets/demo.pin" "$@"; }
new_keyring() { # new_keyring LABEL [POLICY=VALUE...]
    local secrets=$DIR/secrets policies=("${@:2}")
    (umask 077 && echo the-first-password >"$secrets/first.pin")
    admin m1 keyring create "$1" "${policies[@]/#/--policy=}" --co-pin-file "$secrets/co.pin" --password-pin-file "$secrets/first.pin" &&
        admin m1 keyring assign "$1" demo-client --po-pin-file "$secrets/po.pin" &&
        "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" keyring password "$1" --pin-file "$secrets/first.pin" --new-pin-file "$secrets/demo.pin"
}
add_domain() { # add_domain KEYRING SECRET_FILE [CO_PIN [KRSO_PIN]]: the file's name becomes the domain's label
    admin m1 domain add "$1" "${2##*/}" --secret-pin-file "$2" --co-pin-file "$DIR/secrets/${3:-co}.pin" --password-pin-file "$DIR/secrets/${4:-demo}.pin"
}
objects_of() { as_user key list "$1" --linearizable | sort; }
# signs_as KEYRING KEY PUBLIC_PEM: signs with KEY, and verifies with OpenSSL against PUBLIC_PEM.
signs_as() {
    as_user sign "$1" "$2" --in "$3" --out "$DIR/signature" && openssl dgst -sha256 -verify "$3" -signature "$DIR/signature" "$3"
}
