#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Imported keys in backups, clones and HA groups; transit's wrapped import; and the recipes of "Coming from Vault".
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
export PATH=$BUILD:$here/build/go:$PATH RINGKEEP_CONF=$DIR/client/ringkeep.conf KEYRING=demo
t "make transit-clients has built the Go clients" test -x "$here/build/go/keysutil"
cd "$DIR" || exit 1
t "a cluster with a recovery key is up" backups_up
t "two gateways are up" both_gateways
# shellcheck source=/dev/null
. gateway/env
checks imports.py backups vault_variants terraform_reads_back_its_keys convergent_encryption
checks imports.py large_keys interrupted_import wrapped_keys an_imported_version_can_bind_the_context bad_wrapped_keys_import_nothing concurrent_versions

# Stands in for Vault's command line with OpenBao's recorded keys.
vault() {
    local field=key
    [[ $3 != */hmac-key/* ]] || field=hmac_key
    case $3 in
        transit/backup/orders) jq '{data: {backup: (.keys.aes256.backup | @base64d | sub("aes256"; "orders") | @base64)}}' "$VECTORS" ;;
        transit/export/*/tenants) jq ".keys.derived | {data: {name: \"tenants\", type, keys: (.backup | @base64d | fromjson | .policy.keys | map_values(.$field))}}" "$VECTORS" ;;
    esac
}
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
export -f vault vault_api
export VECTORS=$here/tests/vectors/transit-keys.json
cp "$(pin demo)" demo.pin
t "the recipe for a backup works" recipe 'vault write transit/keys/orders/config'
t "the recipe for two exports works" recipe 'ringkeep key import demo <('
ciphertext_of() { vault_api "transit/encrypt/$1" '{"plaintext": "YQ==", "context": "Yg=="}' | jq -r .data.ciphertext; }
openbao_decrypts() { is "$(jq -j ".keys.$1.backup" "$VECTORS" | keysutil decrypt "$2" Yg==)" YQ==; }
t "OpenBao decrypts a new ciphertext" openbao_decrypts derived "$(ciphertext_of tenants)"
way_back() {
    vault_api transit/keys/orders/rotate '{}' && ciphertext=$(ciphertext_of orders) && is "${ciphertext:0:9}" vault:v4: &&
        openbao_decrypts aes256 "$(ciphertext=$ciphertext recipe 'vault_api transit/rewrap/orders')"
}
t "OpenBao decrypts a rewrapped ciphertext of a later version" way_back

lose_keys() { for name in trimmed convergent derived-{counter,ed25519} rsa2048 p256 hmac; do delete_key "$name" || return; done; }
t "the cluster is backed up" backup all.backup
t "keys are deleted" lose_keys
t "the backup is restored" restore all.backup --with-destroyed
t "the gateway restarts" restart_gateway
checks imports.py known_answers imported_keys_follow_openbao rotation

guard_first_version() {
    ssh-keygen -q -t ed25519 -N '' -f alice &&
        admin m1 approval rule key 1 alice=alice.pub demo "$(key show SHA1@1 --json | jq -r .object)" --po-pin-file "$(pin po)"
}
t "a rule guards version 1 by its object id" guard_first_version
checks imports.py guard_covers_an_imported_version

remount() { sed -i "s/^keyring = .*/keyring = $1/" gateway/gateway.conf && restart_gateway && gateway gateway root-token >gateway/token; }
serve() { # serve KEYRING
    t "the gateway serves $1" remount "$1"
    KEYRING=$1 VAULT_TOKEN=$(<gateway/token)
    export VAULT_TOKEN
}
for k in one two late copy; do t "keyring $k joins a domain" domain_keyring $k; done
t "two keyrings form a group" as_user hagroup create both one two
serve both
checks imports.py backups bad_input_imports_nothing wrapped_keys known_answers
t "the group's members agree" as_user hagroup list both --check
t "a third member is synchronized" as_user hagroup add both late
t "the second member is cloned" clone two copy --all-objects
for k in late copy; do
    serve $k
    checks imports.py known_answers imported_keys_follow_openbao retired_versions_return
done
e2e_finish
