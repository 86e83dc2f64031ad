#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What a gateway on an HA group tells of a change while a keyring is away.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
t "west is away" away west
t "the transit API refuses a setting, and names it" refused_text 0 'west@0.*503$' allows_deletion
t "the setting is unchanged" shows east orders .deletion_allowed false
t "KMIP revokes its key" kmip stolen:compromise,COMPROMISED
t "the log names the keyring" grep 'keyring west@0 of the HA group can still use the compromised key' gateway/gateway.log
t "west returns" back west
t "the group is synchronized" synchronizes
t "west no longer encrypts with that key" disabled seal west stolen refused
e2e_finish
