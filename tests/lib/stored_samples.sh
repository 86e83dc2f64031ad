# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A sample of each kind in proto/table/stored.def. make_KIND creates it in the keyring demo, in the table's order.
# use_KIND uses it in the keyring $R, whose gateway runs, on data that make_KIND left in $DIR.
# shellcheck source=tests/lib/key_copies.sh
. "${here:?}/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
R=demo

stored() { "$BUILD/tests/standalone/stored_client" client/ringkeep.conf "$(pin demo)" "$R" "$@"; }
p11() { RINGKEEP_CONF=$DIR/client/ringkeep.conf PIN=$(<"$(pin demo)") foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label "$R" --login --pin env:PIN "$@"; }
protocol() { /usr/bin/python3 -B -W ignore "$here/tests/lib/stored_samples.py" gateway $((BASE + 1799)) "$@"; }
api() { # PATH [BODY]: calls the gateway with the root token, or the one in the file $TOKEN
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert gateway/ca.crt -H "X-Vault-Token: $(<"${TOKEN:-gateway/token}")" \
        -H "X-Vault-Wrap-TTL: ${WRAP_TTL:-0}" ${2:+-d "$2"} "https://127.0.0.1:$((BASE + 1797))/v1/$1"
}
# Restarts the gateway for the keyring $R, with empty caches and a new root token.
serve() {
    gateway_stop gateway && sed -i "s/^keyring = .*/keyring = $R/" gateway/gateway.conf && gateway_start gateway && gateway_write_token gateway
}
transit_seal() { api "transit/encrypt/$1" '{"plaintext": "YQ=="}' | jq -e '.data // error | {ciphertext}' >"$2"; }
transit_opens() { api "transit/decrypt/$1" "@$2" | grep YQ==; }
reads() { api "$1" | grep -F -- "$2"; }
with_pem() { jq -n --rawfile pem "$1" "$2"; }
version_id() { as_user key list "$R" | awk -v label="$1" '$4 == label { print $5; exit }'; }
cbc() { p11 --id "$(<etcd.id)" --mechanism AES-CBC-PAD --iv 000102030405060708090a0b0c0d0e0f "$@"; }

make_KEY() {
    echo "data from before" >text && three_versions demo etcd && version_id etcd@2 >etcd.id && cbc --encrypt -i text -o etcd.p11 &&
        transit_seal etcd etcd.transit && protocol kms_encrypt etcd.kms &&
        api transit/hmac/etcd '{"input": "YQ=="}' | jq '{input: "YQ==", hmac: .data.hmac}' >etcd.hmac
}
use_KEY() {
    opens "$R" etcd etcd.{1,2,3} && cbc --decrypt -i etcd.p11 -o opened && cmp opened text && transit_opens etcd etcd.transit &&
        protocol kms_decrypt etcd.kms && api transit/verify/etcd @etcd.hmac | grep '"valid": *true'
}
make_PUBLIC_KEY() {
    as_user key create demo signer --type ec:P-256 && as_user key rotate demo signer && as_user sign demo signer --in text --out text.signature
}
use_PUBLIC_KEY() {
    as_user verify "$R" signer --in text --signature text.signature && as_user key export-public "$R" signer@2 >signer.pem &&
        openssl dgst -sha256 -verify signer.pem -signature text.signature text
}
make_CERTIFICATE() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -keyout ca.key -out ca.crt &&
        openssl pkey -in ca.key -pubout -out ca.pub && cat ca.crt ca.key >ca.pem && as_user key import demo ca.pem --label ca &&
        as_user key rotate demo ca
}
use_CERTIFICATE() { p11 --read-object --type cert --label ca -o opened && openssl x509 -in ca.crt -outform DER | cmp - opened; }
make_DATA() { p11 --write-object text --type data --label note --private; }
use_DATA() { p11 --read-object --type data --label note -o opened && cmp opened text; }

make_BOUND_KEY() {
    set_policy_50 1 && build_modules probe payment && install_module payment && as_user key export-public demo payment --out payment.pem &&
        printf '1 to alice' >order
}
use_BOUND_KEY() {
    as_user module call "$R" payment payment --in order --out signature && second der signature >signature.der &&
        openssl dgst -sha256 -verify payment.pem -signature signature.der order
}
make_MODULE_CODE() { load probe.rkm && printf c >count; }
use_MODULE_CODE() { as_user module call "$R" probe --in count; }
# Counts to 8, because a counter that had been reset could not exceed that within one round of checks.
make_MODULE_STATE() { for _ in {1..8}; do use_MODULE_CODE || return; done; }
use_MODULE_STATE() { local count; count=$(use_MODULE_CODE) && ((16#$count > 8)); }
make_MASKING_KEY() { three_versions demo outside && as_user key config demo outside --deletion allow && as_user key extract demo outside --out outside.blob; }
use_MASKING_KEY() { as_user key insert "$R" outside.blob && opens "$R" outside outside.3; }

make_KEY_STATE() { three_versions demo retiring && as_user key config demo retiring --min-decryption 2; }
use_KEY_STATE() { opens "$R" retiring retiring.2 && refused_text 1 'too old' opens "$R" retiring retiring.1; }
make_KMIP_STATE() { protocol kmip make; }
use_KMIP_STATE() { protocol kmip decrypt; }
make_KMIP_NAME() { use_KMIP_NAME; }
use_KMIP_NAME() { protocol kmip private-half && stored kinds | grep '^KMIP_NAME '; }
make_KMIP_PUBLIC_NAME() { use_KMIP_PUBLIC_NAME; }
use_KMIP_PUBLIC_NAME() { protocol kmip public-half; }

make_TOKEN() { api auth/token/create-orphan '{"policies": ["default"]}' | jq -er .auth.client_token >sample.token; }
use_TOKEN() { TOKEN=sample.token api auth/token/lookup-self; }
make_SECRET_ID() {
    api auth/approle/role/shop '{"token_policies": ["reader"], "role_id": "shop-role"}' &&
        api auth/approle/role/shop/secret-id '{}' | jq '{role_id: "shop-role", secret_id: .data.secret_id}' >approle.json
}
use_SECRET_ID() { api auth/approle/login @approle.json; }
make_POLICY() { api sys/policies/acl/reader '{"policy": "path \"transit/decrypt/etcd\" { capabilities = [\"update\"] }"}'; }
use_POLICY() { reads sys/policies/acl/reader decrypt/etcd; }
make_APPROLE() { use_APPROLE; }
use_APPROLE() { reads auth/approle/role/shop/role-id shop-role; }
make_CERT_ROLE() { api auth/cert/certs/hosts "$(with_pem ca.crt "{certificate: \$pem, allowed_common_names: \"a.web\"}")"; }
use_CERT_ROLE() { reads auth/cert/certs/hosts a.web; }
make_JWT_ROLE() { api auth/jwt/role/jobs '{"user_claim": "sub", "bound_subject": "builder"}'; }
use_JWT_ROLE() { reads auth/jwt/role/jobs builder; }
make_KUBERNETES_ROLE() { api auth/kubernetes/role/pods '{"bound_service_account_names": "web", "bound_service_account_namespaces": "shop"}'; }
use_KUBERNETES_ROLE() { reads auth/kubernetes/role/pods shop; }
make_JWT_CONFIG() { api auth/jwt/config "$(with_pem ca.pub "{jwt_validation_pubkeys: [\$pem]}")"; }
use_JWT_CONFIG() { reads auth/jwt/config 'BEGIN PUBLIC KEY'; }
make_KUBERNETES_CONFIG() { api auth/kubernetes/config "$(with_pem ca.pub "{pem_keys: [\$pem]}")"; }
use_KUBERNETES_CONFIG() { reads auth/kubernetes/config 'BEGIN PUBLIC KEY'; }
make_MOUNT() { api sys/auth/team/a '{"type": "approle"}' && api auth/team/a/role/shop '{"role_id": "team-role"}'; }
use_MOUNT() { reads auth/team/a/role/shop/role-id team-role; }
make_QUOTA() { api sys/quotas/rate-limit/sample '{"path": "transit/hash", "rate": 4711}'; }
use_QUOTA() { reads sys/quotas/rate-limit/sample 4711; }
make_ISSUER_KEYS() { stored put gateway/issuer-keys sample; }
use_ISSUER_KEYS() { stored get gateway/issuer-keys sample; }
make_SOFT_DELETION() { stored put gateway/soft-delete sample; }
use_SOFT_DELETION() { stored get gateway/soft-delete sample; }

make_HA_TOMBSTONE() {
    as_user key create demo --type aes:256 --label doomed && as_user key destroy demo doomed && stored kinds | grep '^HA_TOMBSTONE ' >tombstone
}
use_HA_TOMBSTONE() { stored kinds | grep -Ff tombstone; }
make_HA_MARKER() { stored put ha-behind 00112233445566778899aabbccddeeff; }
use_HA_MARKER() { stored get ha-behind 00112233445566778899aabbccddeeff; }
make_RECORD() { stored put application entry; }
use_RECORD() { stored get application entry; }
