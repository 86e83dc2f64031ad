# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Generates a key through PKCS#11, which allows a taken label, and one that an HA group cannot search for.
application_key() { # TOKEN LABEL [OPTION...]: a P-256 pair, unless pkcs11-tool's options ask for another key
    local options=("${@:3}")
    [ $# -gt 2 ] || options=(--keypairgen --key-type EC:prime256v1 --usage-sign --id "$(openssl rand -hex 16)")
    RINGKEEP_CONF=${CONF:-$DIR/client/ringkeep.conf} foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label "$1" \
        --login --pin "$(cat "${KEY_PIN:-$(pin demo)}")" --label "$2" "${options[@]}"
}
application_secret() { application_key "$1" "$2" --keygen --key-type AES:32 --private --sensitive --usage-decrypt "${@:3}"; }
