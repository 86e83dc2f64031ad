# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Presents unseal keys to members directly, and reads what `status` says of them. Source after e2e.sh.
for m in m1 m2 m3; do head -c 32 /dev/urandom >"$DIR/$m.key"; done
# key RESULT set|use MEMBER [OPTION...]: presents the key of $OF, or else the member's own.
key() {
    is "$(cd "$DIR" && "$BUILD/tests/standalone/unseal_key_client" "$2" --socket "$3/ctl/admin.sock" --pins secrets/cores \
        "${@:4}" <"${OF:-$3}.key")" "$1"
}
says() { member_field "$1" "$2" | grep -E -- "$3"; }
lacks() { is "$(member_field "$1" "$2")" ""; }
unblocked() { member_is "$1" sealed && lacks "$1" unseal_key_blocked; }
unseals() { wait_ok 20 "$1 to accept its key" unblocked "$1" && key OK use "$1" && member_is "$1" authorized; }
