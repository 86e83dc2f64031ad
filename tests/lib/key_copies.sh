# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers that create keyrings in one cloning domain and encrypt files with their keys. Source after e2e.sh, and run in
# $DIR.
# shellcheck source=tests/lib/blobs.sh
. "${here:?}/tests/lib/blobs.sh"
PLAINTEXT=${PLAINTEXT:-$here/README.md}
domain_keyring() {
    { [ -e europe ] || client domain create --out europe; } && new_keyring "$1" {private,secret}_{masking,cloning}=1 "${@:2}" && add_domain "$1" "$DIR/europe"
}
clone() { as_user key clone "$1" --to "$2" --target-pin-file "$(pin demo)" "${@:3}"; } # FROM TO ARGUMENT...
seal() { as_user encrypt "$1" "$2" --in "$PLAINTEXT" --out "$3"; }                     # KEYRING KEY FILE
opens() {                                                                              # KEYRING KEY FILE...
    local file
    for file in "${@:3}"; do as_user decrypt "$1" "$2" --in "$file" --out opened && cmp opened "$PLAINTEXT" || return; done
}
rotate_and_seal() { as_user key rotate "$1" "$2" && seal "$@"; }
three_versions() { # KEYRING KEY [ARGUMENT...]: writes KEY.1 to KEY.3
    as_user key create "$@" && seal "$1" "$2" "$2.1" && rotate_and_seal "$1" "$2" "$2.2" && rotate_and_seal "$1" "$2" "$2.3"
}
conflict_copy() { as_user key list "$1" | grep -oE "$2\.conflict-[0-9a-f]{8}" | sort -u; }
snapshot() { # leaves out the last use, because a comparison of two keys uses both
    local shown
    shown=$(as_user --json key show "$1" "$2") && jq -c 'del(.use_state, .last_used, .last_client)' <<<"$shown" && objects_of "$1"
}
unchanged_by() { # KEYRING KEY COMMAND...
    local before
    before=$(snapshot "$1" "$2") && "${@:3}" && is "$(snapshot "$1" "$2")" "$before"
}
