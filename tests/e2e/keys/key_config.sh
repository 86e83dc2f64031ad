#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Disabling and protecting keys, while a gateway stays logged in and uses them.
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
cd "$DIR" || exit 1
with_errors() { "$@" 2>&1; }
MEMBERS=1 t "a cluster is up" up
t "a gateway is up" both_up gateway $((BASE + 1797))
t "a key has three versions" three_versions demo orders

t "deny needs no note" prints_no note: with_errors config orders --deletion deny
t "the list shows deny" is "$(guards demo orders)" "no deletion"
t "a keyring's deletion has no protected key to mention" prints_no protected admin m1 keyring delete demo delete --dry-run
t "the key is protected" config orders --deletion protect
t "the gateway rotates it" api transit/keys/orders/rotate '{}'
t "the list shows every version as protected" is "$(guards demo orders)" protected
for label in orders orders@4 orders@4/hmac; do t "PKCS#11 cannot destroy $label" undeletable secrkey $label; done
t "PKCS#11 cannot destroy its record" undeletable data ringkeep/key
for options in "--deletion allow" "--state disabled"; do
    # shellcheck disable=SC2086
    t "an invalid minimum stops $options" changes_nothing orders refused_text 2 version config orders $options --min-decryption 99
done
t "a version does not lift the protection" changes_nothing orders refused_text 2 'protection applies to the whole key' config orders@1 --deletion allow
t "two versions are refused" changes_nothing orders refused_text 2 'give only one version' config orders@1 --state disabled --key-version 2
for name in orders orders@2; do
    t "a preview says that $name is protected" refused_text 1 'is protected.*the KRCO' as_user key destroy demo $name --dry-run
done
t "transit says what lifts the protection" refused_text 22 'is protected.*--deletion allow' api transit/keys/orders '' -X DELETE
t "transit allows deletion, with a warning" refused_text 0 'no effect while the key is protected' api transit/keys/orders/config '{"deletion_allowed": true}'
t "key show does not offer deletion" refused_text 0 'deletion_allowed +no' as_user key show demo orders
t "that does not lift the protection" refused_text 1 'is protected' as_user key destroy demo orders
t "a protected key's version is retired" eval 'config orders --min-{de,en}cryption=2 && can none+kept orders'
t "a preview of the trim is refused" refused_text 1 'is protected; the KRCO' as_user key trim demo orders 2 --dry-run
t "the key cannot be trimmed" refused_text 1 'is protected' as_user key trim demo orders 2
t "the minimum is lowered again" config orders --min-decryption 1 --min-encryption 0

t "the latest version is disabled" config orders --state disabled --key-version 4
t "it does not encrypt" disabled seal demo orders refused
t "the advice is for that version" refused_text 1 'version 4 of the key is disabled for this operation.*--key-version 4' seal demo orders refused
t "transit warns of that" refused_text 0 'version 4 of the key is disabled' api transit/keys/orders
t "it offers only decryption" refused_text 0 'encryption":false,"supports_decryption":true' api transit/keys/orders
t "a rotation gives a usable version" rotate_and_seal demo orders orders.5
t "a version is named by its label" config orders@2 --state decrypt-only
t "key show gives each state" is "$(states demo orders)" "enabled decrypt-only enabled disabled enabled"
t "the whole key is disabled" config orders --state disabled
t "transit offers nothing" refused_text 0 'encryption":false,"supports_decryption":false' api transit/keys/orders
t "it does not decrypt" disabled opens demo orders orders.1
t "the advice is for the whole key" refused_text 1 'and --state enabled$' opens demo orders orders.1
t "the gateway rotates the disabled key" api transit/keys/orders/rotate '{}'
t "the new version is disabled too" refused_text 22 disabled api transit/encrypt/orders '{"plaintext": "YQ=="}'
t "the new HMAC secret is disabled" refused_text 22 disabled api transit/hmac/orders '{"input": "YQ=="}'
t "key rotate says so" refused_text 0 'is disabled, and so is its new version 7' as_user key rotate demo orders
t "the key is enabled, and may be deleted" config orders --state enabled --deletion allow
t "its rotation mentions no state" prints_no 'and so is' with_errors as_user key rotate demo orders
t "all its data decrypts" opens demo orders orders.{1,2,3,5}
t "a version still names an unprotected key" config orders@1 --deletion allow
t "one version is limited" config orders@2 --state decrypt-only --key-version 2
t "enabling the key leaves the versions' own states" eval 'config orders --state enabled && can "all decrypt none" orders orders@{2,4}'
t "it is destroyed" as_user key destroy demo orders --confirm orders

t "transit creates a derived key" api transit/keys/derived '{"derived": true}'
plain='{"plaintext": "YQ==", "context": "YQ=="}'
sealed=$(api transit/encrypt/derived "$plain" | json 'json.dumps({"ciphertext": d["data"]["ciphertext"], "context": "YQ=="})')
t "it becomes decrypt-only" config derived --state decrypt-only
t "it decrypts" refused_text 0 YQ== api transit/decrypt/derived "$sealed"
t "it does not encrypt" refused_text 22 disabled api transit/encrypt/derived "$plain"

t "an ordinary RSA pair is created" as_user key create demo --type rsa:2048 --label pair
signed=$(api transit/sign/pair '{"input": "YQ=="}' | json 'json.dumps({"signature": d["data"]["signature"], "input": "YQ=="})')
t "it signs a file" as_user sign demo pair --in orders.1 --out signature
t "the pair becomes decrypt-only" config pair --state decrypt-only
t "transit does not offer signing" refused_text 0 'signing":false' api transit/keys/pair
t "the gateway verifies with it" refused_text 0 '"valid":true' api transit/verify/pair "$signed"
t "the pair is rotated" refused_text 0 'is decrypt-only, and so is its new version 2' as_user key rotate demo pair
t "a rotation that is not due names no new version" prints_no 'new version' with_errors as_user key rotate demo pair --if-due
for n in 1 2; do t "public key $n does not encrypt" disabled seal demo pair@$n refused; done
t "the second version is disabled" config pair@2 --state disabled
t "verification skips it" as_user verify demo pair --in orders.1 --signature signature
t "a mismatch mentions it" refused_text 1 'or was made by a disabled version' as_user verify demo pair --in orders.2 --signature signature
t "the pair is disabled" config pair --state disabled
t "the gateway no longer verifies" refused_text 22 disabled api transit/verify/pair "$signed"

is_ordinary() { is "$(as_user --json key show demo "$1" | json '"deletion_allowed" in d')" False; }
t "an ordinary key is created" as_user key create demo --type aes:256 --label plain
t "the ordinary key is protected" refused_text 0 'protected +yes' config plain --deletion protect
t "it stays ordinary" is_ordinary plain
t "the command line cannot destroy it" refused_text 1 'is protected' as_user key destroy demo plain
t "its protection is lifted" refused_text 0 'protected +no' config plain --deletion allow
t "it is still ordinary" is_ordinary plain
t "it is protected and disabled" config plain --deletion protect --state disabled
t "the gateway gives it a second version" api transit/keys/plain/rotate '{}'
created() { as_user --json key show demo "$1" | json 'd["created"]'; }
t "transit dates its first version" refused_text 0 "\"1\":$(created plain)," api transit/keys/plain
t "transit dates an adopted pair" refused_text 0 "\"1\":.\"creation_time\":\"$(date -ud "@$(created pair)" +%FT%T)" api transit/keys/pair
t "both versions have the state" is "$(guards demo plain)" "disabled, protected"
for label in plain@2 plain@{1,2}/hmac; do t "$label inherits the protection" undeletable secrkey "$label"; done
t "its record inherits the protection" keeps_record plain
t "an ordinary HMAC key is created" as_user key create demo --type hmac:256 --label mac
t "the HMAC key is protected" config mac --deletion protect
t "it becomes a named key" config mac
t "that record inherits the protection too" keeps_record mac

(umask 077 && printf the-key-secret >owner)
t "another key is created" as_user key create demo --type aes:256 --label kept
t "that key is protected" config kept --deletion protect
t "PKCS#11 sees that, and narrows only copies" pkcs11_sees kept protected
t "it gets no authorization data" refused_text 1 'is protected' as_user key assign demo kept --new-key-secret-file owner
t "that protection is lifted" config kept --deletion allow
t "PKCS#11 then narrows the key" pkcs11_sees kept unprotected

t "that key is protected and disabled" config kept --deletion protect --state disabled
t "one command enables and adopts it" refused_text 0 'state +enabled' config kept --state enabled --rotate-every 90d
t "its new record is protected" keeps_record kept

# In a keyring of its own, each search for copies has one page.
t "a key is alone in its keyring" eval 'new_keyring alone && as_user key create alone counted --type aes:256'
t "it has several versions" as_user key rotate alone counted
reads() { RINGKEEP_DEBUG=1 as_user key config alone counted --state enabled 2>&1 | grep -c ' FIND at '; }
rotate_ten_times() { for _ in {1..10}; do as_user key rotate alone counted || return; done; }
before=$(reads)
t "the key gets ten more versions" rotate_ten_times
t "a version is read once before a change, and once after it" is $(($(reads) - before)) 20
t "a further ordinary key is protected" eval 'as_user key create demo --type aes:256 --label leaked && config leaked --deletion protect'
t "a state for its version adopts it" config leaked --state disabled --key-version 1
t "its new HMAC secret is protected" undeletable secrkey leaked@1/hmac
t "that secret is disabled" refused_text 22 disabled api transit/hmac/leaked '{"input": "YQ=="}'

t "an unknown state is refused" refused_text 2 'use enabled, decrypt-only or disabled' config pair --state off
t "a version needs a state" refused_text 2 'and requires --state' config pair --key-version 1
t "an unknown version is refused" refused_text 1 'no version 3' config pair --key-version 3 --state enabled
echo '{"data": {"name": "moved", "type": "aes128-gcm96", "keys": {"1": "AAAAAAAAAAAAAAAAAAAAAA=="}}}' >export.json
t "an import does not protect" refused_text 2 'import the key first' as_user key import demo export.json --deletion protect

remove() { admin m1 keyring delete demo "$@"; }
included='including keys that are protected'
t "a preview of the keyring's deletion mentions protected keys" refused_text 0 "$included" remove delete --dry-run
t "the request for a confirmation does" refused_text 1 "$included.*To confirm" remove yes --co-pin-file "$(pin co)"
t "a warning precedes the password prompt" refused_text 2 "the password confirms that you want to delete.*$included" \
    setsid -w "$BUILD/ringkeep" --socket m1/ctl/admin.sock keyring delete demo delete </dev/null
t "the deletion takes them, and says so" refused_text 0 'protected_keys +included' remove delete --co-pin-file "$(pin co)"
t "a preview of the final destruction mentions them" refused_text 0 "$included" remove destroy --dry-run
t "the keyring is undeleted" admin m1 keyring undelete demo --co-pin-file "$(pin co)"
t "its key is still protected" is "$(guards demo kept)" protected
e2e_finish
