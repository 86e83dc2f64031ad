#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What the audit log says of named keys, tokens and clones, and what still works when it is full.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
# The size changes at a start that finds the log empty.
small() {
    wait_ok 20 "the export" exported && stop_member m1 && start_member m1 &&
        wait_ok 40 "the status" admin m1 audit status && is "$(audit_field room_bytes)" 1048576
}
t "it gets a small log" set_policy 60=1
t "after a restart" wait_ok 60 "a small log" small
t "it is authorized again" admin m1 cluster authorize --co-pin-file "$(pin co)"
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
t "a policy is written twice" api 'sys/policies/acl/reader?n=[1-2]' '{"policy": "path \"x\" { capabilities = [\"read\"] }"}'
t "which is management" recorded '"manage","what":"gateway policy changed".*"name=reader"'
t "the log tells the key's history" is "$(events 'name=orders"' | sed 's/\(key settings changed,\)\+/\1/')" \
    "key name reserved,key created,key rotated,key settings changed,key trimmed,key deletion started,key deleted"
t "with its settings" recorded '"key settings changed".*version=2 oldest=1 min_decryption=2 .*deletion=allow'
t "and the token's" is "$(events "accessor=$(json 'd["auth"]["accessor"]' <issued)")" "token issued,token renewed,token revoked or expired"
t "no record counts as a key" is "$(events '"(value read|key imported)"')" ""
t "only the two versions and their HMAC secrets were destroyed" is "$(cat m1/audit/*.log | grep -c '"key destroyed"')" 4

t "twenty tokens are issued" api 'auth/token/create-orphan?n=[1-20]' '{"policies": ["default"]}'
mark() { admin m1 audit note "$1" && recorded "$1"; }
between_marks() { sed -n '/first-mark/,/second-mark/p' m1/audit/*.log; }
t "the log is marked" mark first-mark
t "the gateway tidies them" api auth/token/tidy
t "and signs" api transit/sign/signer '{"input": "aGk="}'
t "the log is marked again" mark second-mark
t "no client has a record between the marks" is "$(between_marks | grep -c '"client"')" 0

p11() { RINGKEEP_CONF=$DIR/client/ringkeep.conf PIN=$(<"$(pin demo)") pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo --login --pin env:PIN "$@"; }
disguised=(--type data --label ringkeep/gateway/token --application-label disguised)
echo "a secret of more than sixteen bytes" >secret
t "a secret is labeled like a token" p11 --write-object secret --private "${disguised[@]}"
t "and read" p11 --read-object "${disguised[@]}"
t "which is recorded" recorded '"value read","result":"OK"'

t "a client has STC" register_secure
t "it rotates a key" secure key rotate demo signer
t "whose name stays hidden" recorded '"key rotated".*"(op|object)":"[0-9a-f]*"}'

t "a domain secret is generated" client domain new europe
for k in source target; do
    t "keyring $k allows cloning" new_keyring $k secret_cloning=1
    t "and joins the domain" add_domain $k "$DIR/europe"
done
object=$(as_user --json key generate source --type aes:256 --label data | json 'd["rows"][0]["object"]')
target=$(client slots | awk '$3 == "target" { print $2 }')
t "a key is cloned" as_user key clone source data --to target --target-pin-file "$(pin demo)"
t "its extraction is refused" refused 1 as_user key extract source data --out blob
t "the log names the destination" recorded "cloned to another keyring\",\"result\":\"OK\".*$object.*destination=$target\""
t "and the refused object" recorded "extracted into a blob\",\"result\":\"POLICY\".*\"object\":\"$object\""

auditor() { admin m1 "$@" --auditor-pin-file "$(pin po)"; }
reports() { wait_ok 20 "the problem" refused_text 8 "$1" admin m1 status --check; }
t "an Auditor is created" auditor auditor init
t "and holds the log" auditor audit classes access,manage,keymanage,failure,success,hold
t "it fills" python3 "$here/tests/e2e/audit_records.py" fill
t "status reports it" reports "m1 refuses changes: its audit log is full"
t "a named key still signs" as_user sign demo signer --in secret --out signature
t "so does transit, with a new token that can be revoked" token_life
t "a change of settings is refused" refused_text 3 "audit log" as_user key config demo signer --deletion allow
t "a full log is set to stop key use" set_policy 59=2
t "status reports that too" reports "m1 refuses key use and changes"
t "the Auditor frees the log" auditor audit rotate
t "and the member is healthy" wait_ok 20 "the verdict" admin m1 status --check
e2e_finish
