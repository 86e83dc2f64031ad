#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A gateway holds transit, KMIP and KMS requests while it logs in again, to a keyring or to an HA group.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
cd "$DIR" && umask 077 || exit
MEMBERS=1 WORKERS=1 t "a member is up" up
for name in one two; do t "the keyring $name is created" domain_keyring $name; done
t "they form a group" as_user hagroup create both one two
for name in demo both; do t "$name gets a key" as_user key create $name etcd --type aes:256; done
t "demo forbids keeping a password, which does not apply to a file" krso --policy activation=0
cp "$(pin demo)" first.pin
RINGKEEP_DEBUG=1 t "a gateway starts" both_up gateway $((8200 + BASE))
export BUILD
rules relogin demo gateway gateway

mount_group() {
    gateway_stop gateway && rm gateway/token && cp first.pin "$(pin demo)" &&
        sed -i 's/^keyring = demo/keyring = both/' gateway/gateway.conf && gateway_start gateway && gateway_write_env gateway
}
RINGKEEP_DEBUG=1 t "the gateway switches to the group" mount_group
rules relogin one,two gateway gateway
e2e_finish
