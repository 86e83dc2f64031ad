# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The Ringkeep and SoftHSM sides of tests/clients/run.sh; source after tests/lib/e2e.sh. SIDE_token CLIENT creates a
# fresh token and sets the variables that client.sh lists.

# Starts a cluster whose policies let the SO set a PIN that the user need not change, as in SoftHSM.
clients_world() {
    printf '[hsm]\n15 = 1\n21 = 0\n' >"$DIR/core.policies"
    export CORE_POLICIES=$DIR/core.policies
    up
}
clients_pins() { # DIRECTORY LABEL
    PIN_FILE=$1/pin SO_PIN_FILE=$1/so-pin TOKEN=$2
    (umask 077 && openssl rand -hex 8 | tr -d '\n' >"$PIN_FILE" && openssl rand -hex 8 | tr -d '\n' >"$SO_PIN_FILE")
    export PIN_FILE SO_PIN_FILE TOKEN
}
# softhsm2-util gets the PINs as arguments, which is harmless for these throwaway PINs.
softhsm_token() {
    local own=$DIR/softhsm/$1
    clients_pins "$own" "$1"
    STATE=$own/state MODULE=$(readlink -f /usr/lib/softhsm/libsofthsm2.so)
    SOFTHSM2_CONF=$STATE/softhsm2.conf
    export STATE MODULE SOFTHSM2_CONF
    mkdir -p "$STATE/tokens"
    printf 'directories.tokendir = %s/tokens\nobjectstore.backend = file\nlog.level = ERROR\n' "$STATE" >"$SOFTHSM2_CONF"
    softhsm2-util --init-token --free --label "$TOKEN" --pin "$(cat "$PIN_FILE")" --so-pin "$(cat "$SO_PIN_FILE")"
}
# policies_of CLIENT: prints a keyring policy template from the `# policies:` line of the client's script.
policies_of() {
    printf '[keyring]\n51 = 1\n'
    sed -n 's/^# policies: //p' "$HERE/$1.sh" 2>/dev/null | tr ' ' '\n' | sed '/./s/=/ = /'
}
# Creates a client and a keyring for one application, so that it sees a single token. A step can time out on a busy
# machine, so the setup is retried under another name.
ringkeep_token() {
    local try
    for try in "" -b -c; do
        [ -z "$try" ] || retried "the keyring for $1 was not set up"
        ringkeep_token_named "$1" "$1$try" && return 0
        rm -rf "${STATE:?}"
    done
    return 1
}
ringkeep_token_named() { # CLIENT LABEL
    local own=$DIR/ringkeep/$1
    clients_pins "$own" "$2"
    STATE=$own/state MODULE=$BUILD/libringkeep-pkcs11.so
    RINGKEEP_CONF=$STATE/ringkeep.conf
    export STATE MODULE RINGKEEP_CONF
    policies_of "$1" >"$own/policies"
    admin m1 client register "$2" --out "$STATE" --po-pin-file "$(pin po)" &&
        admin m1 keyring create "$2" --identity dual --policy-template "$own/policies" --co-pin-file "$(pin co)" --password-pin-file "$SO_PIN_FILE" &&
        admin m1 keyring assign "$2" "$2" --po-pin-file "$(pin po)" &&
        wait_ok 30 "the keyring" has_keyring "$2" &&
        "$BUILD/ringkeep" --config "$RINGKEEP_CONF" role set "$2" krco --pin-file "$SO_PIN_FILE" --new-pin-file "$PIN_FILE"
}
has_keyring() { "$BUILD/ringkeep" --config "$RINGKEEP_CONF" slots | grep -qw "$1"; }
