# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/quorum/ped_*.sh, which work in $DIR. Source after tests/lib/e2e.sh. Most holders' keys are on one
# SoftHSM token, because a passphrase costs half a second.
cd "$DIR" || exit 1
SOFTHSM=/usr/lib/softhsm/libsofthsm2.so
[ -e "$SOFTHSM" ] || { skip "quorum authentication" "SoftHSM is not installed" && exit 0; }
export SOFTHSM2_CONF=$DIR/softhsm.conf
mkdir tokens && echo "directories.tokendir = $DIR/tokens" >softhsm.conf
(umask 077 && echo holder-secret >holder.pin && echo another-secret >other.pin)
unlock=(--module "$SOFTHSM" --pin-file holder.pin)
ringkeep() { "$BUILD/ringkeep" "$@"; }
token_key() { pkcs11-tool --module "$SOFTHSM" --token-label cards --login --pin holder-secret --keypairgen --key-type "rsa:$2" --label "$1"; }
token_holders() {
    local name
    softhsm2-util --init-token --free --label cards --so-pin so-secret --pin holder-secret && token_key ped 2048 || return
    for name; do
        ringkeep ped key create "$name" --out "$name.ped" --protect token:cards/ped --module "$SOFTHSM" --new-pin-file holder.pin || return
    done
}
present() { admin "${AT:-m1}" ped present "$1" --holder-key "$2.ped" "${unlock[@]}" --yes "${@:3}"; }
# quorum "HOLDER..." COMMAND...: runs an admin command at $AT, while these holders answer each of its requests.
quorum() {
    local line name
    {
        admin "${AT:-m1}" "${@:2}" 2>&1 >&3 | while read -r line; do
            echo "$line"
            [[ $line =~ ped\ present\ ([0-9a-f]{32}) ]] || continue
            line=${BASH_REMATCH[1]}
            for name in $1; do present "$line" "$name" </dev/null || admin "${AT:-m1}" ped cancel "$line"; done
        done >&2
        return "${PIPESTATUS[0]}"
    } 3>&1
}
# request CREDENTIAL COMMAND...: prints the id of the request that the command opens.
request() { admin "${AT:-m1}" "${@:2}" --ped-credential "$1" 2>&1 | grep -oEm1 '[0-9a-f]{32}'; }
enroll() { quorum "alice bob" ped enroll "$1" --need 2 {alice,bob,carol}.ped.pub "${@:2}"; }
t_output() { t "the command exits with $1 and prints: $2" refused_text "$@"; } # t_output CODE PATTERN COMMAND...
restart() { stop_member "$1" && start_member "$1" && wait_ok 20 "$1 $2" member_is "$1" "$2"; }
p11_login() { # p11_login PIN-FILE [CONFIGURATION]
    RINGKEEP_CONF=${2:-$DIR/client/ringkeep.conf} foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo --login --pin "$(cat "$1")" -O
}
