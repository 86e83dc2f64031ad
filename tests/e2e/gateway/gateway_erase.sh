#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A service disables, enables, undeletes and purges keys over HTTP, in a keyring and in an HA group.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
WORKERS=1 gateways_up
cd "$DIR" && umask 077 || exit
http() { # METHOD PATH [BODY]: prints the status, and leaves the body in the file `answer`
    curl -sS --noproxy '*' -m 60 --cacert gateway/ca.crt -H "X-Vault-Token: ${TOKEN:-$VAULT_TOKEN}" -o answer -w '%{http_code}' \
        -X "$1" ${3:+-d "$3"} "${AT:-$VAULT_ADDR}/v1/$2"
}
gives() { is "$(http "$2" "transit/$3" "${4:-}")" "$1" || ! cat answer; } # STATUS METHOD PATH [BODY]
says() { jq -e "$1" answer || ! cat answer; }
token_with() { # CAPABILITIES
    http PUT sys/policies/acl/$1 "$(jq -n --arg p "path \"transit/keys/*\" { capabilities = [$2] }" '{policy: $p}')" >/dev/null &&
        http PUT auth/token/create "{\"policies\": [\"$1\"]}" >/dev/null && jq -er .auth.client_token answer
}
disable() { gives 200 DELETE "keys/$1/soft-delete" && says .data.soft_deleted; }
enable() { gives "${2:-200}" PUT "keys/$1/soft-delete-restore"; }
delete() { gives 200 PUT "keys/$1/config" '{"deletion_allowed": true}' && gives 204 DELETE "keys/$1"; }
twin_encrypts() { AT=$SECOND_ADDR gives "$2" PUT "encrypt/$1" '{"plaintext": "YQ=="}'; }
officer() { as_user key config "$ring" "$@"; }
states() { # KEY STATES: of the key and its versions, in every keyring
    local k
    for k in $rings; do is "$(as_user --json key show "$k" "$1" | jq -r '[.state, .versions[].state] | join(" ")')" "$2" || return; done
}
p11_signs() {
    RINGKEEP_CONF=$DIR/client/ringkeep.conf PIN=$(<"$(pin demo)") foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
        --token-label demo --login --pin env:PIN --sign --mechanism ECDSA-SHA256 --label signer -i "$here/VERSION" -o signature
}

life() { # do not call inside t
    t "$ring: a key has two versions" eval 'gives 200 PUT keys/a "{}" && gives 200 PUT keys/a/rotate && twin_encrypts a 200'
    t "$ring: it is disabled, twice" eval 'disable a && disable a && says ".warnings | all(test(\"an officer\") | not)"'
    t "$ring: the twin refuses it at once" twin_encrypts a 400
    t "$ring: every version is disabled" states a "disabled disabled disabled"
    t "$ring: an officer disables version 1" officer a --state disabled --key-version 1
    t "$ring: the twin enables the key" eval 'AT=$SECOND_ADDR enable a && says ".data.soft_deleted | not" && twin_encrypts a 200'
    t "$ring: version 1 stays disabled" states a "enabled disabled enabled"
    t "$ring: an officer disables it after the service" eval 'disable a && officer a --state disabled'
    t "$ring: the service cannot enable it" enable a 403
    t "$ring: nor by disabling it again" eval 'disable a && enable a 403'
    t "$ring: a decrypt-only key returns as such" eval 'officer a --state decrypt-only && disable a && enable a &&
        states a "decrypt-only disabled decrypt-only"'
    t "$ring: a live key is not purged" eval 'gives 400 PUT keys/a/purge && says ".errors[0] | test(\"not deleted\")"'
    t "$ring: a disabled key is deleted" eval 'officer a --state enabled && disable a && delete a'
    t "$ring: it returns disabled" eval 'gives 200 PUT keys/a/undelete && states a "disabled disabled disabled"'
    t "$ring: the service enables it" eval 'enable a && retry_ok 5 "the twin, which may have cached the absence," twin_encrypts a 200'
    t "$ring: two keys of one name are deleted" eval 'delete a && gives 200 PUT keys/a "{}" && delete a'
    id=$(as_user --json key deleted "$ring" | jq -r '.rows[0].object')
    t "$ring: a path is never an id" eval "gives 400 PUT keys/$id/purge && gives 400 PUT keys/$id/undelete"
    t "$ring: both are purged" eval 'gives 200 PUT keys/a/purge && says ".data.in_backups == false"'
    t "$ring: no deleted key remains" is "$(as_user --json key deleted "$ring" | jq -c .rows)" "[]"
    t "$ring: it cannot be undeleted" gives 400 PUT keys/a/undelete
    t "$ring: the purge can be asked about again" eval 'gives 200 PUT keys/a/purge && says .data.purged'
    t "$ring: a later key of that name is not taken for purged" eval 'gives 200 PUT keys/a "{}" && gives 400 PUT keys/a/purge &&
        refused_text 0 "a later key of this name" as_user key deleted "$ring" a'
    t "$ring: nor is it once it is deleted" eval 'delete a && as_user --json key deleted "$ring" a |
        jq -e ".purge | .in_backups and .later_key and all(.members[]; .unknown == null)"'
    t "$ring: its own purge completes the erasure" eval 'gives 200 PUT keys/a/purge && says ".data | .in_backups == false and .later_key == false"'
}
ring=demo rings=demo
life

t "a signing key works through PKCS#11" eval 'gives 200 PUT keys/signer "{\"type\": \"ecdsa-p256\"}" && p11_signs'
old=$(token_with old '"create", "read", "update", "delete"') sudo=$(token_with sudo '"update", "sudo"')
TOKEN=$old t "an existing policy disables it" disable signer
t "PKCS#11 refuses it" refused_text 1 KEY_FUNCTION_NOT_PERMITTED p11_signs
TOKEN=$old t "that policy neither enables nor purges" eval 'enable signer 403 && gives 403 PUT keys/signer/purge'
TOKEN=$sudo t "sudo enables" eval 'enable signer && p11_signs'
t "the key is deleted" delete signer
TOKEN=$sudo t "sudo purges" gives 200 PUT keys/signer/purge
t "that purge has a receipt" refused_text 0 'name=signer' admin m1 audit prove purged=signer --keyring demo
t "a later key of that name prevents it" eval 'gives 200 PUT keys/signer "{}" &&
    refused_text 1 "another took its name" admin m1 audit prove purged=signer --keyring demo'
t "an ordinary key is disabled and enabled" eval 'as_user key create demo --type aes:256 --label plain && disable plain && enable plain &&
    twin_encrypts plain 200'
t "an unknown key is refused" eval 'gives 400 DELETE keys/none/soft-delete && enable none 400 && gives 400 PUT keys/none/purge'

for name in one two; do t "the keyring $name is created" domain_keyring $name key_grace_days=7; done
t "they form a group" as_user hagroup create both one two
mount_group() {
    local name
    for name in gateway gateway2; do
        gateway_stop $name && sed -i 's/^keyring = demo/keyring = both/' $name/gateway.conf && gateway_start $name || return
    done
    rm gateway/token && gateway_write_env gateway
}
t "the gateways switch to the group" mount_group
# shellcheck source=/dev/null
. gateway/env
ring=both rings="one two"
life
t "the group is in step" as_user hagroup list both --check
purge_in_one() {
    as_user key create one lone --type aes:256 && as_user key config one lone --deletion allow && as_user key destroy one lone &&
        as_user key purge one lone --confirm lone
}
t "only one keyring purges a key" purge_in_one
t "the group's report names the other" eval 'as_user --json key deleted both lone |
    jq -e ".purge | .in_backups and (.not_purged_in | length == 1 and (.[0] | startswith(\"two\")))"'
t "the group deletes a key" eval 'gives 200 PUT keys/x "{}" && delete x'
t "one of its keyrings is taken from the gateways" admin m1 keyring unassign two demo-client --po-pin-file "$(pin po)"
t "a purge then fails" gives 503 PUT keys/x/purge
t "an undeletion fails too, and does not take the key for missing" gives 503 PUT keys/x/undelete
t "the keyring returns" admin m1 keyring assign two demo-client --po-pin-file "$(pin po)"
t "the purge then succeeds" wait_ok 30 "the gateway's login" gives 200 PUT keys/x/purge
t "neither keyring has the key" is "$(as_user --json key deleted both | jq -c .rows)" "[]"

away=$(members | grep -vx -m1 "$(leader)")
t "a member stops" stop_member "$away"
t "the report no longer says that no backup has the key" eval 'gives 200 PUT keys/a/purge &&
    says ".data | .in_backups and any(.members[]; .member == \"$away\" and .unknown == \"did not answer\")"'
t "the command line names that member" refused_text 0 "member $away are unknown: it did not answer" as_user key deleted demo a
t "a missing receipt may be in that member's log" refused_text 3 "member $away may have logged the purge" \
    admin "$(leader)" audit prove purged=none --keyring demo
e2e_finish
