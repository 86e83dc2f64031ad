#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the audit records of named keys, gateway tokens and clones, and which operations work when the log is full.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" && umask 077 || exit
audit_field() { admin m1 --json audit status | json "d['$1']"; }
set_policy() { admin m1 policy set --policy "$1" --so-pin-file "$(pin so-m1)"; }
exported() { is "$(audit_field kept_bytes)" 0; }
# Restarts m1 once its log is exported, because a new size takes effect only when the core starts with an empty log.
small() {
    wait_ok 20 "the export" exported && stop_member m1 && start_member m1 &&
        wait_ok 40 "the status" admin m1 audit status && is "$(audit_field room_bytes)" 1048576
}
t "HSM policy 60 sets a 1 MiB audit log" set_policy 60=1
t "the new log size takes effect after a restart" retry_ok 60 "a small log" small
t "the member is authorized after the restart" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "a gateway is up" gateway_up gateway $((8200 + BASE))

api() { # api PATH [JSON]
    curl -sS -m 30 --noproxy '*' --fail-with-body --cacert gateway/ca.crt -H "X-Vault-Token: ${TOKEN:-$(<gateway/token)}" \
        -d "${2:-"{}"}" "https://127.0.0.1:$((8200 + BASE))/v1/$1"
}
recorded() { wait_ok 20 "a record: $1" grep -rqE -- "$1" m1/audit; }
# events PATTERN: the texts of the matching records, in order.
events() { cat m1/audit/*.log | grep -E -- "$1" | sed 's/.*"what":"\([^"]*\)".*/\1/' | paste -sd,; }

key_life() {
    as_user key create demo orders && as_user key rotate demo orders &&
        as_user key config demo orders --min-decryption 2 --min-encryption 2 --deletion allow &&
        api transit/keys/orders/trim '{"min_available_version": 2}' && as_user key destroy demo orders
}
token_life() {
    local token
    token=$(api auth/token/create '{"policies": ["root"], "ttl": "1h"}' | tee issued | json 'd["auth"]["client_token"]') &&
        TOKEN=$token api transit/sign/signer '{"input": "aGk="}' &&
        TOKEN=$token api auth/token/renew-self '{"increment": "2h"}' && TOKEN=$token api auth/token/revoke-self
}
t "a key is created, rotated, trimmed and deleted" key_life
t "a signing key is created" as_user key create demo signer --type ec:P-256
t "a token is issued, renewed and revoked" token_life
t "a gateway policy is written twice" api 'sys/policies/acl/reader?n=[1-2]' '{"policy": "path \"x\" { capabilities = [\"read\"] }"}'
t "a gateway policy change is recorded in class manage" recorded '"manage","what":"gateway policy changed".*"name=reader"'
t "the log records each step of a named key's life" is "$(events 'name=orders"' | sed 's/\(key settings changed,\)\+/\1/')" \
    "key created,key rotated,key settings changed,key trimmed,key deleted"
t "a settings change is recorded with the new settings" recorded '"key settings changed".*version=2 oldest=1 min_decryption=2 .*deletion=allow'
t "the log records a token's issue, renewal and revocation" is "$(events "accessor=$(json 'd["auth"]["accessor"]' <issued)")" "token issued,token renewed,token revoked or expired"
t "stored key settings and tokens are not audited as key reads or imports" is "$(events '"(value read|key imported)"')" ""
t "only the two versions and their HMAC secrets were destroyed" is "$(cat m1/audit/*.log | grep -c '"key destroyed"')" 4

t "twenty tokens are issued" api 'auth/token/create-orphan?n=[1-20]' '{"policies": ["default"]}'
mark() { admin m1 audit note "$1" && recorded "$1"; }
between_marks() { sed -n '/first-mark/,/second-mark/p' m1/audit/*.log; }
t "a first marker note is recorded" mark first-mark
t "the gateway tidies its tokens" api auth/token/tidy
t "the gateway signs" api transit/sign/signer '{"input": "aGk="}'
t "a second marker note is recorded" mark second-mark
t "tidying tokens and signing leave only the statement of the caller's first use" \
    is "$(between_marks | grep '"client"' | sed 's/.*"what":"\([^"]*\)".*/\1/')" "stated: caller used a key"

p11() { RINGKEEP_CONF=$DIR/client/ringkeep.conf PIN=$(<"$(pin demo)") foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo --login --pin env:PIN "$@"; }
disguised=(--type data --label ringkeep/gateway/token --application-label disguised)
echo "a secret of more than sixteen bytes" >secret
t "a secret is stored under a gateway token's label" p11 --write-object secret --private "${disguised[@]}"
t "the disguised secret is read" p11 --read-object "${disguised[@]}"
t "reading the disguised secret is recorded" recorded '"value read","result":"OK"'

t "an STC client is registered" register_secure
t "the STC client rotates a key" secure key rotate demo signer
t "a rotation over STC is recorded without the key's name" recorded '"key rotated".*"(op|object)":"[0-9a-f]*"}'

t "a domain secret is generated" client domain create --out europe
for k in source target; do
    t "keyring $k allows cloning" new_keyring $k secret_cloning=1
    t "the keyring joins the cloning domain" add_domain $k "$DIR/europe"
done
object=$(as_user --json key create source --type aes:256 --label data | json 'd["rows"][0]["object"]')
target=$(client slots | awk '$3 == "target" { print $2 }')
t "a key is cloned" as_user key clone source data --to target --target-pin-file "$(pin demo)"
t "the keyring's policy refuses an extraction" refused 1 as_user key extract source data --out blob
t "the log names a clone's destination keyring" recorded "cloned to another keyring\",\"result\":\"OK\".*$object.*destination=$target\""
t "the log names the object of a refused extraction" recorded "extracted into a blob\",\"result\":\"POLICY\".*\"object\":\"$object\""

auditor() { admin m1 "$@" --auditor-pin-file "$(pin po)"; }
reports() { wait_ok 20 "the problem" refused_text 8 "$1" admin m1 status --check; }
t "an Auditor is created" auditor auditor init
t "the Auditor puts the log on hold" auditor audit classes access,manage,keymanage,failure,success,hold
t "the held audit log fills up" python3 "$here/tests/e2e/audit/audit_records.py" fill
t "status reports the full audit log" reports "m1 refuses changes: its audit log is full"
t "a named key signs while the log is full" as_user sign demo signer --in secret --out signature
t "a gateway token is issued, used and revoked while the log is full" token_life
t "a key settings change is refused while the log is full" refused_text 3 "audit log" as_user key config demo signer --deletion allow
t "HSM policy 59 is set to stop key use when the log is full" set_policy 59=2
t "status reports that key use is refused" reports "m1 refuses key use and changes"
t "the Auditor frees the log" auditor audit rotate
t "the member is healthy once the log is freed" wait_ok 20 "the verdict" admin m1 status --check
e2e_finish
