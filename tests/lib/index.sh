# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/keys/search_index.sh and bench/index_scale.sh; source after tests/lib/scale.sh. They create
# keyrings on one member and measure what a key lookup costs a new process.
module=$BUILD/libringkeep-pkcs11.so demo_pin=$DIR/secrets/demo.pin
export RINGKEEP_CONF=$DIR/client/ringkeep.conf

index_client() { "$BUILD/tests/standalone/index_client" "$DIR/client/ringkeep.conf" "$1" "$demo_pin" "${@:2}"; }
unindexed() { # unindexed KEYRING: prints how many of its objects are not indexed
    admin m1 --json keyring list |
        python3 -c 'import json,sys; print(*(r["unindexed"] for r in json.load(sys.stdin)["rows"] if r["label"] == sys.argv[1]))' "$1"
}
is_indexed() { [ "$(unindexed "$1")" = 0 ]; }
# Background indexing needs a login to the keyring, so each check logs in first.
await_index() {
    repeat_until 30 "the index" "is_indexed $1" "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" key list "$1" --pin-file "$demo_pin"
}
# new_keyring LABEL: creates an indexed keyring with demo's password and one key pair, label-of-key-0.
new_keyring() {
    (umask 077 && echo first-password-1 >"$DIR/secrets/first.pin")
    admin m1 keyring create "$1" --co-pin-file "$DIR/secrets/co.pin" --password-pin-file "$DIR/secrets/first.pin" &&
        admin m1 keyring assign "$1" demo-client --po-pin-file "$DIR/secrets/po.pin" &&
        "$BUILD/ringkeep" keyring password "$1" --pin-file "$DIR/secrets/first.pin" --new-pin-file "$demo_pin" &&
        index_client "$1" fill 1 && await_index "$1"
}
is_served() { "$BUILD/ringkeep" slots | grep -qw demo; }
# grow KEYRING COUNT: adds indexed objects that no core can open.
grow() {
    fill_members "$1" "$2" --indexed && wait_for 60 "the admin socket" admin m1 --json status &&
        admin m1 cluster unseal --co-pin-file "$DIR/secrets/co.pin" &&
        wait_for 60 "m1 to be authorized" member_is m1 authorized && wait_for 60 "m1 to serve" is_served
}
# sign_cost cli_label|cli_id|library_label|pkcs11_id RUNS SMALL LARGE: measures finding a key and signing in both
# keyrings.
sign_cost() {
    local cost=("${here:?}/tests/lib/process_cost.py" "${@:2}") id=69642d30 # "id-0"
    local sign=(--in "$DIR/digest" --out "$DIR/signature" --pin-file "$demo_pin")
    head -c 32 /dev/zero >"$DIR/digest"
    case $1 in
        cli_label) "${cost[@]}" "$BUILD/ringkeep" sign KEYRING label-of-key-0 "${sign[@]}" ;;
        cli_id) "${cost[@]}" "$BUILD/ringkeep" sign KEYRING "$id" "${sign[@]}" ;;
        library_label) "${cost[@]}" "$BUILD/tests/standalone/index_client" "$RINGKEEP_CONF" KEYRING "$demo_pin" sign label-of-key-0 ;;
        pkcs11_id)
            PIN=$(cat "$demo_pin") "${cost[@]}" pkcs11-tool --module "$module" --token-label KEYRING --login --pin env:PIN \
                --sign --mechanism ECDSA --id "$id" --input-file "$DIR/digest" --output-file "$DIR/signature" 2>/dev/null
            ;;
    esac
}
list_cost() { "$here/tests/lib/process_cost.py" "${@:1:3}" "$BUILD/ringkeep" key list KEYRING --pin-file "$demo_pin" "${@:4}"; }
# within_goal FIGURES NAME..: each of these ratios is at most 1.5.
within_goal() {
    local name
    for name in "${@:2}"; do
        [[ $1 =~ ${name}_ratio=([0-9.]+) ]] && awk -v r="${BASH_REMATCH[1]}" 'BEGIN { exit !(r <= 1.5) }' || return 1
    done
}
