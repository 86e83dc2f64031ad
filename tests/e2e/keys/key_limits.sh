#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key's deletion setting, minimum versions and KMIP deactivation bind PKCS#11, and none of them lifts another.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/key_config.sh
. "$here/tests/lib/key_config.sh"
cd "$DIR" && umask 077 || exit 1
kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/kmip_life.py" gateway $((BASE + 1799)) "$@"; }
delete_object() { tool --token-label demo --login --pin "$(cat "$(pin demo)")" --delete-object --type secrkey --label "$1"; }
enforced() { is "$(as_user --json key show demo "$1" | json 'd["enforced"]')" "$2"; }
keeps_usages() { # LABEL WORDS
    is "$(RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign python3 -B "$here/tests/states/narrow.py" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" demo "$1")" "$2"
}
K=+kept
MEMBERS=1 t "a cluster is up" up
t "a gateway is up" both_up gateway $((BASE + 1797))
t "a key has three versions" three_versions demo orders

for label in orders orders@3 orders@1/hmac; do t "PKCS#11 cannot destroy $label" undeletable secrkey $label; done
t "it cannot destroy the key's settings" keeps_record orders
t "it cannot remove the key's usages" keeps_usages orders@3 "encrypt decrypt"
t "key show says that the settings are enforced" enforced orders True
t "transit allows the deletion" api transit/keys/orders/config '{"deletion_allowed": true}'
t "PKCS#11 sees that" can "all all" orders orders@3/hmac
t "deletion is denied again" config orders --deletion deny
t "PKCS#11 is refused again" undeletable secrkey orders@2

t "raising the minimums names a recent client" refused_text 0 "warning: version 1 is now disabled, and client 'demo-client' used it.*the latest version has the label 'orders@3'" \
    eval 'config orders --min-decryption 2 --min-encryption 3 2>&1 | tr "\n" " "'
t "they bind PKCS#11" can "none$K decrypt$K all$K" orders orders@{2,3}
t "they bind the HMAC secrets" can "none$K decrypt$K all$K" orders@{1,2,3}/hmac
t "the permitted data decrypts" opens demo orders orders.{2,3}
t "enabling the key revives no retired version" eval 'config orders --state enabled && can "none$K decrypt$K" orders orders@2'
t "enabling a retired version does not revive it" eval 'config orders --key-version 1 --state enabled && can "none$K" orders'
t "a retired version is named by its label" eval 'config orders@1 --state disabled | grep "^1 .*disabled" && config orders@1 --state enabled'
t "an officer disables a version" config orders@2 --state disabled
t "transit lowers the minimums" api transit/keys/orders/config '{"min_decryption_version": 1, "min_encryption_version": 0}'
t "only the retired version returns" can "all$K none$K all$K" orders orders@{2,3}
t "the whole key is disabled" eval 'config orders --state disabled && can "none$K none$K none$K" orders orders@{2,3}'
t "no version can be looser than its key" refused_text 1 'the whole key is disabled, so version 3' config orders@3 --state enabled
t "enabling the key leaves that version disabled" eval 'config orders --state enabled && can "all$K none$K all$K" orders orders@{2,3}'
t "its HMAC secret stays disabled too" can "none$K" orders@2/hmac
t "the version itself is enabled" eval 'config orders@2 --state enabled && can "all$K" orders@2'

t "a trim works although deletion is denied" trim_key orders 2
t "a rotation passes on the setting, and no minimum" eval 'api transit/keys/orders/rotate {} && can "all$K all$K" orders@4 orders@4/hmac'
t "the trimmed version is undeleted" as_user key undelete demo orders@1
t "it is still retired" can "none$K" orders
t "a lower minimum makes it usable" eval 'config orders --min-decryption 1 && opens demo orders orders.1'
t "single writes enforce the minimums" eval 'RINGKEEP_TEST_TRANSACTION_WRITES=0 config orders --min-{de,en}cryption=4 && can "none$K all$K" orders@{3,4}'
t "transit deletes the key once that is allowed" eval 'api transit/keys/orders/config "{\"deletion_allowed\": true}" && api transit/keys/orders "" -X DELETE'

for key in plain grown; do t "the ordinary key $key is created" as_user key create demo --type aes:256 --label $key; done
t "PKCS#11 removes an ordinary key's usages" keeps_usages plain ""
t "PKCS#11 destroys an ordinary key" delete_object plain
t "a rotation does not bind a key" eval 'as_user key rotate demo grown && can "all all" grown grown@2'
t "key show says how to bind it" refused_text 0 'key config demo grown --enforce' as_user key show demo grown
t "it says that the key is not bound" refused_text 0 'does not enforce this key' as_user key show demo grown
t "a key that does not exist cannot be bound" refused_text 5 'no key has the label' config absent --enforce
t "a dry run counts it" refused_text 0 '^would bind keys: 1$' config --enforce --dry-run
t "the dry run has bound nothing" enforced grown False
t "one command binds the keyring" refused_text 0 '^keys bound: 1$' config --enforce
t "PKCS#11 is refused from then on" eval 'enforced grown True && undeletable secrkey grown'
t "the command can be repeated" refused_text 0 '^keys bound: 0$' config --enforce
t "it takes no setting" refused_text 2 'changes no setting; give it alone' config grown --enforce --state disabled
t "a setting needs a key" refused_text 2 'requires a key, or --enforce' config --state disabled

t "a KMIP key is revoked" kmip db:create,retire,DEACTIVATED
t "PKCS#11 only decrypts with it" can decrypt db
t "enabling it does not undo that" eval 'config db --state disabled && config db --state enabled && can decrypt db'
t "the command line says why" refused_text 1 'KMIP client has deactivated' seal demo db refused
t "key config says why" refused_text 0 'KMIP client has deactivated' config db --state enabled
t "key show says why" refused_text 0 'KMIP client has deactivated' as_user key show demo db
t "transit says why" refused_text 0 'KMIP client has deactivated' api transit/keys/db "" -X GET
t "KMIP destroys it" kmip db:destroy
t "ReKey replaces a revoked key with an active one" kmip next:create,retire,rekey,ACTIVE

for k in east west; do t "keyring $k joins a domain" domain_keyring $k; done
t "a key is cloned" eval 'three_versions east shared && clone east west shared'
t "the source retires a version" as_user key config east shared --min-decryption 2
t "a second clone retires it in the target" eval 'clone east west shared && KEYRING=west can "none$K all$K" shared shared@2'
t "the target retires another" as_user key config west shared --min-decryption 3
t "an older source does not revive it" eval 'clone east west shared && KEYRING=west can "none$K none$K all$K" shared shared@{2,3}'
t "a newer source does" eval 'as_user key config east shared --min-decryption 1 --deletion allow && clone east west shared &&
    KEYRING=west can "all all all" shared shared@{2,3}'
e2e_finish
