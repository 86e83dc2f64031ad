#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The recipes of docs/integrations/transit.md with the real clients: curl, auto-unseal, Vault's Go client, hvac and
# sops. `make gateway-test` builds the Go programs first.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
export PATH=$here/build/go:/usr/bin:$PATH HOME=$DIR
t "the Go clients are built" ls "$here/build/go/transit" "$here/build/go/sops"
gateways_up
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
export -f vault_api

t "curl: a policy and a token are created for auto-unseal" recipe 'vault_api sys/policies/acl/unseal'
mapfile -t seal < <("$here/tests/lib/docs_block.py" 'seal "transit"' | sed -nE 's/^ *(mount_path|key_name) *= "(.*)"/\1=\2/p')
timeout 300 transit "${seal[@]}" "address=$VAULT_ADDR" "tls_ca_cert=$VAULT_CACERT" "token=$(<"$DIR/unseal.token")" || e2e_failed=1

prints() { "${@:2}" | tee /dev/stderr | grep -- "$1"; }
with_hvac() { "$here/tests/lib/docs_block.py" 'import base64, os, hvac' | python3; }
t "hvac: encrypts and decrypts" prints "b'hello'" with_hvac
t "curl: an AppRole login returns a token" prints '^rk\.' recipe 'vault_api sys/policies/acl/orders'

echo 'password: swordfish' >"$DIR/secrets.yaml"
t "sops: encrypts and decrypts a file" prints swordfish recipe 'vault_api transit/keys/sops'
after_failure() {
    local member
    member=$(leader) && no_match swordfish "$DIR/secrets.enc.yaml" && vault_api transit/keys/sops/rotate '{}' &&
        kill -KILL "$(daemon_pid "$member")" "$(member_pid "$member")" &&
        sops decrypt "$DIR/secrets.enc.yaml" | cmp - "$DIR/secrets.yaml" && prints vault:v2: sops rotate "$DIR/secrets.enc.yaml"
}
t "sops: decrypts after a rotation and the leader's death" after_failure
e2e_finish
