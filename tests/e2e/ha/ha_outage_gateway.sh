#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What a gateway on an HA group tells of a change while a keyring is away.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/ha_outage.sh
. "$here/tests/lib/ha_outage.sh"
group_up
port=$((BASE + 1797))
on_group() { gateway_configure gateway "$port" && sed -i 's/^keyring = demo/keyring = both/' gateway/gateway.conf && both_up gateway "$port"; }
t "a gateway serves the group" on_group
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((port + 2)) "$@"; }
allows_deletion() {
    curl -sS --noproxy '*' -m 60 --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" -w '%{http_code}' \
        -d '{"deletion_allowed": true}' "https://127.0.0.1:$port/v1/transit/keys/orders/config" | tr -d '\n'
}
t "KMIP creates a key" kmip stolen:create
t "the group has a named key" as_user key create both orders
transit() { curl -sS --noproxy '*' -m 60 --fail-with-body --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" -d "$2" "https://127.0.0.1:$port/v1/transit/$1"; }
sealed=$(transit encrypt/orders '{"plaintext": "YQ==", "context": "b25l"}' | jq -c '.data | {ciphertext, context: "b25l"}')
rewraps_to() { is "$(transit rewrap/orders "$sealed" | jq .data.key_version)" "$1"; }
newest_or_refused() { transit rewrap/orders "$sealed" >answer; grep -E "vault:v$1:|west@0 has version $1" answer; } # the gateway's own check may have noticed
t "each keyring binds the context" eval 'shows east orders .context_since_version 1 && shows west orders .context_since_version 1'
t "the group rotates the key" as_user key rotate both orders
t "a rewrap gives that version at once" rewraps_to 2
t "only west rotates the key" as_user key rotate west orders
t "a rewrap does not give east's version" newest_or_refused 3
t "the group gets west's version" synchronizes
t "a rewrap gives it" rewraps_to 3
t "west is away" away west
t "a rewrap is refused, because west may have a newer version" refused_text 22 'west@0' transit rewrap/orders "$sealed"
t "a rewrap that names its version works" transit rewrap/orders "$(jq '.key_version = 3' <<<"$sealed")"
t "the data still decrypts" transit decrypt/orders "$sealed"
t "the transit API refuses a setting, and names it" refused_text 0 'west@0.*503$' allows_deletion
t "the setting is unchanged" shows east orders .deletion_allowed false
t "KMIP revokes its key" kmip stolen:compromise,COMPROMISED
t "the log names the keyring" grep 'keyring west@0 of the HA group can still use the revoked key' gateway/gateway.log
t "west returns" back west
t "the group is synchronized" synchronizes
t "the gateway rewraps again" retry_ok 30 "a rewrap" rewraps_to 3
t "the group has an ordinary key" as_user key create both --type aes:256 --label older
t "the group binds its context" as_user key config both older --bind-context
t "both keyrings have that binding" eval 'shows east older .context_since_version 2 && shows west older .context_since_version 2'
t "the group has another ordinary key, which it rotates" eval 'as_user key create both --type aes:256 --label lone && as_user key rotate both lone'
t "only east binds its context" as_user key config east lone --bind-context
t "synchronization brings the binding with its version" eval 'synchronizes && shows west lone "[.latest_version, .context_since_version]" [3,3]'
t "west no longer encrypts with that key" refused_text 1 'KMIP client has deactivated' seal west stolen refused
e2e_finish
