# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A client that has the keyrings of the group `both`, but not its file. Source it after e2e.sh.
# shellcheck source=tests/lib/ha_outage.sh
. "${here:?}/tests/lib/ha_outage.sh"
plain() { cp "$DIR"/client/{ringkeep,plain}.conf && CONF=$DIR/client/plain.conf as_user "$@"; }
plain_p11_destroy() { # KEYRING TYPE LABEL
    cp "$DIR"/client/{ringkeep,plain}.conf && RINGKEEP_CONF=$DIR/client/plain.conf PIN=$(<"$(pin demo)") foreign pkcs11-tool \
        --module "$BUILD/libringkeep-pkcs11.so" --token-label "$1" --login --pin env:PIN --delete-object --type "$2" --label "$3"
}
labels_in() { as_user --json key list "$1" --linearizable | jq -r '.rows[].label'; }
nowhere() { prints_no "$1" labels_in east && prints_no "$1" labels_in west; } # LABEL_PATTERN
signs_everywhere() { signs_in east "$1" && signs_in west "$1" && signs_in both "$1"; }
opens_everywhere() { opens east "$@" && opens west "$@" && opens both "$@"; }
