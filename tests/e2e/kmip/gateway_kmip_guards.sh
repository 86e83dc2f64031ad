#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The protection and state of KMIP objects, in a keyring and in an HA group; and transit's warning about an ignored context.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
cd "$DIR" || exit 1
MEMBERS=1 t "a member is up" up
for k in one two three; do t "keyring $k allows readable keys" domain_keyring $k readable_derived=1; done
t "a gateway starts" both_up gateway $((8200 + BASE)) {export_keys,export_private_keys,all_attributes}" = yes"
serve() { sed -i "s/^keyring *=.*/keyring = $1/" gateway/gateway.conf && gateway_stop gateway && gateway_start gateway; }
t "it serves the first keyring" serve one
export STORED=$BUILD/tests/standalone/stored_client
for part in states rekey replaced records values secrets copies largest; do KEYRING=one foreign rules kmip_guard $part gateway gateway; done

add() { "$BUILD/ringkeep" app add "$1" --transit --gateway gateway/gateway.conf "${@:2}"; }
api() { curl -sS -m 30 --fail-with-body --cacert gateway/ca.crt -H "@$1/header" -d "$3" "https://127.0.0.1:$((8200 + BASE))/v1/transit/$2/$1"; }
sealed() { api "$1" encrypt '{"plaintext": "YQ==", "context": "b25l"}' | json 'd["data"]["ciphertext"]'; }
open_as() { api "$1" decrypt "{\"ciphertext\": \"$(sealed "$1")\", \"context\": \"$2\"}"; }
ignored='"warnings": *\[ *"context was ignored'
t "an application gets a new key" add bound
t "another context does not decrypt its data" refused_text 22 'context' open_as bound dHdv
t "an ordinary key exists" as_user key create one --type aes:256 --label plain
t "an application gets that key" add plain --key plain
t "a request without a context gets no warning" refused_text 0 '"warnings":null' api plain encrypt '{"plaintext": "YQ==", "context": ""}'
t "another context decrypts, with a warning" refused_text 0 "YQ==.*$ignored" open_as plain dHdv
t "one item's context gives its batch the warning" refused_text 0 "$ignored" api plain encrypt \
    '{"batch_input": [{"plaintext": "YQ=="}, {"plaintext": "YQ==", "context": "b25l"}, {"plaintext": "YQ=="}]}'
t "the log names the key once" is "$(grep -c 'key plain of mount transit is not derived' gateway/gateway.log)" 1
t "an application gets a derived key, and a first request with a context" refused_text 0 '"context": "b25l"' add tenants --derived
t "its own context decrypts, without a warning" refused_text 0 'YQ==.*"warnings":null' open_as tenants b25l
t "another context does not" refused_text 22 'context' open_as tenants dHdv
t "the command can be repeated" refused_text 0 'nothing to change' add tenants --derived
t "an existing key does not pass for a derived one" refused_text 2 'is not derived' add late --key plain --derived
t "a type that cannot be derived is refused with the reason" refused_text 2 'arguments: only AES' add curve --derived --type ec:P-256
t "the option needs --transit" refused_text 2 'transit' "$BUILD/ringkeep" app add other --derived

RINGKEEP_TEST_SMALL_TRANSACTION_WRITES=4 t "the gateway restarts with small transactions" serve two
KEYRING=two rules kmip_guard oversized gateway gateway
tiny() { RINGKEEP_TEST_SMALL_TRANSACTION_WRITES=1 refused_text 1 'none of it was stored' as_user "$@"; }
t "a named key is created" as_user key create two whole
objects=$(as_user key list two --objects)
t "a creation that exceeds one transaction is refused" tiny key create two partial
t "a rotation that exceeds one transaction is refused" tiny key rotate two whole
t "the refused changes store nothing" is "$(as_user key list two --objects)" "$objects"

t "two keyrings form a group" as_user hagroup create both two three
t "the gateway serves the group" serve both
KEYRING=both rules kmip_guard group gateway gateway
t "one keyring becomes unavailable" admin m1 keyring unassign three demo-client --po-pin-file "$(pin po)"
KEYRING=both rules kmip_guard outage gateway gateway
e2e_finish
