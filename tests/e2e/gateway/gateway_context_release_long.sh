#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transit's context beside a gateway of the last release: while the cluster can still return to it, and after its version has risen.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
use_release "$LAST_RELEASE"
OLD=$((BASE + 1797)) NEW=$((BASE + 1807))
transit() { # PORT PATH BODY
    curl -sS -m 60 --fail-with-body --cacert "$DIR/gateway/ca.crt" -H "X-Vault-Token: $(<"$DIR/gateway/token")" -d "$3" "https://127.0.0.1:$1/v1/transit/$2"
}
seal() { transit "$1" "encrypt/$2" '{"plaintext": "YQ==", "context": "b25l"}' >"$DIR/answer" && jq -ec '.data | {ciphertext}' "$DIR/answer" >"$DIR/$3"; } # PORT KEY FILE
unseal() { transit "$1" "decrypt/$2" "$(jq --arg context "$4" '.context = $context' "$DIR/$3")"; }                                                     # PORT KEY FILE CONTEXT
opens() { is "$(unseal "$1" "$2" "$3" b25l | jq -r .data.plaintext)" YQ==; }
separates() { opens "$NEW" "$@" && refused_text 22 'authentication failed' unseal "$NEW" "$@" dHdv; } # KEY FILE
both_serve() { retry_ok 30 "the old gateway" seal "$OLD" before probe && retry_ok 30 "the new gateway" seal "$NEW" before probe; }

MEMBERS=1 step "the release starts a member" old "$tree/deploy/up.sh"
step "it sets the hold" old po m1 cluster hold
step "it starts a gateway" old gateway_up gateway "$OLD"
step "a gateway of this build starts" eval 'old sibling gateway2 "$NEW" && gateway_start gateway2'
step "the old gateway creates a key" transit "$OLD" keys/before '{}'
t "the new gateway creates one at the old member" eval 'transit "$NEW" keys/mixed {} && seal "$NEW" mixed mixed'
step "the member is upgraded" restart_alone
step "both gateways serve" both_serve
t "the new gateway creates a key during the hold" eval 'transit "$NEW" keys/held {} && seal "$NEW" held held'
t "it warns that this key ignores the context" grep 'context was ignored' "$DIR/answer"
t "no key can be bound yet" refused_text 22 'needs cluster version 11' transit "$NEW" keys/held/config '{"bind_context": true}'
step "the member returns to the release" old restart_alone
step "both gateways serve again" both_serve
for key in mixed held; do
    t "the old gateway rotates the key '$key'" transit "$OLD" "keys/$key/rotate" '{}'
    t "it decrypts that key's data" opens "$OLD" "$key" "$key"
done

step "the member is upgraded again" restart_alone
step "the version rises" po m1 cluster finalize
step "both gateways serve the new version" both_serve
t "a rotation leaves an existing key to the old gateway" eval 'transit "$NEW" keys/held/rotate {} && seal "$NEW" held rotated && opens "$OLD" held rotated'
t "a key that the old gateway creates works at both" eval 'transit "$OLD" keys/late {} && seal "$OLD" late late && opens "$NEW" late late'
for type in aes256-gcm96 chacha20-poly1305 rsa-2048; do
    t "the new gateway creates a key of the type $type" transit "$NEW" "keys/$type" "{\"type\": \"$type\"}"
    t "the old gateway rotates and configures it" eval 'transit "$OLD" "keys/$type/rotate" {} && transit "$OLD" "keys/$type/config" "{\"auto_rotate_period\": \"90d\"}"'
    for route in encrypt decrypt rewrap datakey/wrapped; do
        t "it refuses $route" refused_text 22 'does not support encryption' transit "$OLD" "$route/$type" \
            '{"plaintext": "YQ==", "ciphertext": "vault:v1:YQ==", "context": "b25l"}'
    done
    t "the old command line encrypts with it" old user encrypt demo "$type" --in "$here/VERSION" --out "$DIR/$type.sealed"
    t "the old command line decrypts with it" cmp "$here/VERSION" <(old user decrypt demo "$type" --in "$DIR/$type.sealed")
    t "the key still binds the context" is "$(user --json key show demo "$type" | jq -c '[.latest_version, .context_since_version]')" '[2,1]'
done
t "the old gateway's version separates customers" eval 'seal "$NEW" aes256-gcm96 bound && separates aes256-gcm96 bound'
t "the old gateway signs with a new key" eval 'transit "$NEW" keys/signer "{\"type\": \"ed25519\"}" && transit "$OLD" sign/signer "{\"input\": \"YQ==\"}"'

t "the old gateway has just used an existing key" seal "$OLD" before cached
t "its owner binds the context" transit "$NEW" keys/before/config '{"bind_context": true}'
t "new data separates customers" eval 'seal "$NEW" before converted && separates before converted'
t "the old gateway refuses that data" refused_text 22 'unsupported format' unseal "$OLD" before converted dHdv
t "it cannot change the key" refused_text 22 'newer release' transit "$OLD" keys/before/rotate '{}'
t "its earlier data decrypts at the new gateway" opens "$NEW" before cached
e2e_finish
