# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of keys that return to the keyring demo. Source it after e2e.sh, and run in $DIR.
# shellcheck source=tests/lib/key_copies.sh
. "${here:?}/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"

export WITH_PURGED=yes # these tests lose keys by purging them
returns_up() { # demo and origin share a domain, and demo has a grace period
    backups_up && domain_keyring origin && destroy_keyring && domain_keyring demo key_grace_days=7
}
limited() { RINGKEEP_TEST_TRANSACTION_WRITES=$1 "${@:2}"; } # WRITES COMMAND...
retired_key() { three_versions "$@" && as_user key config "$@" --min-decryption 2 --min-encryption 3 --deletion allow; }
erase() { key destroy "$1" && key purge --all-objects --confirm "${KEYRING:-demo}"; }
traced() { # INJECTION ARGUMENT...: runs the command line, and disturbs each message that it sends
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 strace -o /dev/null -e trace=sendto -e "inject=sendto:$1" \
        "$BUILD/ringkeep" --config client/ringkeep.conf --pin-file "$(pin demo)" "${@:2}"
}
slowly() { traced delay_enter=15000 "$@"; }

application_up() { # a transit application, which cannot create keys
    "$here/deploy/gateway.sh" && api sys/policies/acl/app '{"policy": "path \"transit/encrypt/*\" { capabilities = [\"update\"] }"}' &&
        api auth/token/create '{"policies": ["app"]}' | jq -er .auth.client_token >app.token
}
calls() { TOKEN=app.token api "transit/encrypt/orders?[1-$1]" '{"plaintext": "aGk="}' 2>/dev/null | grep -o 'vault:v[^"]*'; }
is_served() { api transit/keys/orders; }
is_absent() { ! is_served; }
# beside_calls COMMAND...: brings the key orders back, while the application gets version 3 or nothing.
beside_calls() {
    wait_ok 15 "the key's absence" is_absent || return
    "$@" &
    local pid=$!
    while kill -0 $pid 2>/dev/null; do calls 40; done >ciphertexts
    wait $pid && wait_ok 15 "the key" is_served && calls 1 >>ciphertexts && no_match -v ^vault:v3: ciphertexts &&
        api transit/decrypt/orders "{\"ciphertext\": \"$(head -n 1 ciphertexts)\"}" | grep aGk= && opens demo orders orders.{2,3}
}

state() { as_user key config "$1" "$2" --state "${@:3}"; } # KEYRING KEY STATE [OPTION...]
is_disabled() {                                            # KEYRING KEY FILE...
    local file
    for file in "${@:3}"; do refused_text 1 disabled opens "$1" "$2" "$file" || return; done
}
