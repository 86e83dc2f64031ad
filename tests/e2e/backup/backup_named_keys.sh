#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A restore returns complete keys, keeps both keys of a conflict, and revives no credential.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
cd "$DIR" || exit 1
t "a cluster with a recovery key is up" backups_up
t "a gateway is up" both_up gateway $((BASE + 1797))

kmip() { /usr/bin/python3 -B -W ignore "$here/tests/lib/released_kmip.py" "$1" gateway $((BASE + 1799)) .; }
field() { sed -n "s/.*\"$1\": *\"\([^\"]*\).*/\1/p" | grep .; }
# produce OPERATION KEY FIELD FILE: saves the request that verifies or decrypts the result.
produce() {
    local result input=input
    [ "$1" != encrypt ] || input=plaintext
    result=$(api "transit/$1/$2" "{\"$input\": \"YQ==\"}" | field "$3") || return 1
    if [ "$1" = encrypt ]; then echo "{\"$3\": \"$result\"}"; else echo "{\"input\": \"YQ==\", \"$3\": \"$result\"}"; fi >"$4"
}
opens() { api "transit/decrypt/$1" "@$2" | tee /dev/stderr | grep -F YQ==; }
verifies() { api "transit/verify/$1" "@$2" | tee /dev/stderr | grep '"valid": *true'; }
rotate() { api "transit/keys/$1/rotate" '{}'; }
create_keys() {
    local name
    for name in trimmed deleted reused; do
        api "transit/keys/$name" '{}' && produce encrypt "$name" ciphertext "$name.1" && rotate "$name" &&
            produce encrypt "$name" ciphertext "$name.2" && produce hmac "$name" hmac "$name.hmac" && rotate "$name" || return 1
    done
    api transit/keys/pair '{"type": "ecdsa-p256"}' && rotate pair && produce sign pair signature pair.2 &&
        key create --type aes:256 --label adopted && encrypt adopted adopted.1 && kmip record
}
secret_id() { echo "{\"role_id\": \"$(api auth/approle/role/shop/role-id | field role_id)\", \"secret_id\": \"$(api auth/approle/role/shop/secret-id '{}' | field secret_id)\"}"; }
log_in() { api auth/approle/login "@$1"; }
is_valid() { TOKEN=$1 api auth/token/lookup-self; }
put_policy() { api "sys/policies/acl/$1" '{"policy": "path \"transit/*\" { capabilities = [\"read\"] }"}'; }
create_credentials() {
    local name
    for name in leaked renewed; do api auth/token/create-orphan '{"ttl": "1h"}' | field client_token >"$name" || return 1; done
    api auth/approle/role/shop '{"secret_id_num_uses": 2}' && secret_id >spent && secret_id >used && secret_id >unused &&
        api auth/approle/role/gone '{}' && put_policy gone && put_policy again && api sys/policies/acl/again '' -X DELETE && put_policy again
}
revoke() {
    local name
    for name in leaked renewed; do TOKEN=$name api auth/token/renew-self '{"increment": "2h"}' || return 1; done
    TOKEN=leaked api auth/token/revoke-self '{}' && log_in spent && log_in spent && log_in used &&
        api auth/approle/role/gone '' -X DELETE && api sys/policies/acl/gone '' -X DELETE
}
stay_revoked() {
    restart_gateway && refused_text 22 403 is_valid leaked && refused_text 22 'invalid role or secret' log_in spent &&
        refused_text 22 404 api auth/approle/role/gone && refused_text 22 404 api sys/policies/acl/gone &&
        is_valid renewed && api sys/policies/acl/again
}
lose_keys() { trim_key trimmed 3 && delete_key deleted && delete_key pair && key rotate adopted && trim_key adopted 2 && kmip use; }

t "keys are created and used" create_keys
t "credentials are issued" create_credentials
t "a backup is taken" backup first
later_version() { rotate deleted && produce encrypt deleted ciphertext deleted.4 && backup second; }
t "a second backup has a later version" later_version
t "credentials are revoked" revoke
t "keys are trimmed and deleted" lose_keys

t "an intact version is not restored" refused_text 5 'nothing was changed' restore first --key trimmed@3
t "a gateway token cannot be restored with --key" refused_text 5 'credentials never return' restore first --key ringkeep/gateway/token
t "one key version is restored with its HMAC secret" refused_text 0 'demo: 2$' restore first --key trimmed@2
t "keys are restored by name, with a warning about a newer version" refused_text 0 "'deleted@4' is newer" \
    restore first --key deleted --key pair --key adopted --key orders
t "the gateway restarts" restart_gateway
for name in trimmed deleted; do
    t "the $name version decrypts" opens "$name" "$name.2"
    t "the $name version verifies its HMAC" verifies "$name" "$name.hmac"
done
t "an unselected version stays trimmed" refused_text 1 'too old' opens trimmed trimmed.1
t "the restored key pair verifies its old signature" verifies pair pair.2
t "a key that became version 1 after the backup decrypts" decrypts adopted adopted.1
t "KMIP finds its key by name, still revoked, and decrypts" kmip revoked

t "--with-destroyed restores keys but no credentials" refused_text 0 'left out: 4' restore first --with-destroyed
t "the live keyring keeps its revocations" stay_revoked
t "the restored first version decrypts" opens trimmed trimmed.1
t "a repeated restore adds nothing" refused_text 0 'demo: 0;' restore first --with-destroyed

diverge() { rotate deleted && produce encrypt deleted ciphertext other.4 && delete_key reused && key create reused; }
conflicts() { refused_text 1 "demo: $1; conflict" restore second --key deleted --key reused >report || ! cat report; }
copy_of() { grep -oE "$1\.conflict-[0-9a-f]{8}" report; }
t "a version number and a name are reused" diverge
t "the restore reports the conflicts" conflicts 16
t "a repeated restore creates no further conflict copy" conflicts 0
t "the live version decrypts its data" opens deleted other.4
t "the backup's version decrypts its data" opens "$(copy_of deleted)" deleted.4
t "the name's former key decrypts its data" opens "$(copy_of reused)" reused.2

for name in adopted pair; do
    t "key $name is deleted" delete_key $name
    t "its restore warns of unknown later versions" refused_text 0 'reuses their numbers' restore first --key $name
done

kmip_key() { # compromise|states: the key db
    /usr/bin/python3 -B -W ignore - $((BASE + 1799)) "$1" <<'END'
import sys
from kmip import enums
from kmip.pie.client import ProxyKmipClient
with ProxyKmipClient("127.0.0.1", int(sys.argv[1]), cert="gateway/client.crt", key="gateway/client.key", ca="gateway/ca.crt") as c:
    if sys.argv[2] == "compromise":
        key = c.create(enums.CryptographicAlgorithm.AES, 256, name="db")
        c.activate(key)
        c.revoke(enums.RevocationReasonCode.KEY_COMPROMISE, key)
    for key in c.locate():
        print(c.get_attributes(key, ["State"])[1][0].attribute_value.value.name)
END
}
reuse_compromised() { kmip_key compromise && key rotate db && backup compromised && delete_key db && key create db; }
one_is_compromised() { restart_gateway && is "$(kmip_key states | grep -c COMPROMISED)" 1; }
t "a compromised key is deleted, and its name reused" reuse_compromised
t "its restore makes a conflict copy" refused_text 1 'db.conflict-' restore compromised --key db
t "the conflict copy is compromised" one_is_compromised

t "a keyring copy omits the revoked credentials" refused_text 0 'left out: 5' restore first --label copy --with-destroyed
t "the keyring is destroyed" destroy_keyring
t "the keyring is restored with its destroyed keys but no revoked credentials" refused_text 1 \
    'left out: 5.*revoked KMIP objects were not restored[^;]*: 1.*reuses their numbers' restore first --with-destroyed
t "the restored keyring keeps the revocations" stay_revoked
t "a secret id regains no uses" refused_text 22 'invalid role or secret' log_in used
t "an unused secret id works" log_in unused
t "the restored keyring decrypts" opens reused reused.2

t "revoke-tokens revokes all tokens and secret ids" refused_text 0 'revoked 4 tokens and secret ids' gateway gateway revoke-tokens
t "a running gateway refuses the revoked root token" wait_ok 20 "the revocation" refused_text 22 403 is_valid gateway/token
t "a running gateway refuses the revoked secret id" refused_text 22 'invalid role or secret' log_in unused
e2e_finish
