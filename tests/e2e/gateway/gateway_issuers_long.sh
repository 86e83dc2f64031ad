#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# JWT and Kubernetes logins against servers on loopback, nested mount names, and login methods after a restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
export -f vault_api

reconfigure() {
    sed -i 's|^name = transit|name = teams/a/transit|; /^\[transit/a service_account = ../pod' "$DIR/$1/gateway.conf" &&
        gateway_stop "$1" && gateway_start "$1"
}
mkdir "$DIR"/{issuer,pod}
t "the issuer has a CA of its own" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=issuer \
    -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -keyout "$DIR/issuer/tls.key" -out "$DIR/issuer/tls.crt"
cp "$DIR"/issuer/{tls,ca}.crt
for name in gateway gateway2; do t "$name has a nested mount and the test's service account" reconfigure $name; done
[ "$e2e_failed" -eq 0 ] || e2e_finish
RECIPE=$("$here/tests/lib/docs_block.py" 'vault_api auth/kubernetes/config') PYTHONPATH=$here/tests/lib checks issuers.py

t "a nested mount encrypts" vault_api teams/a/transit/encrypt/k '{"plaintext": ""}'
t "a nested mount is read back" vault_api sys/mounts/teams/a/transit/tune
t "a part of its name is no mount" refused_text 22 'no mount' vault_api teams/a/keys/k
with_mount() {
    { cat "$DIR/gateway/gateway.conf" && printf '[mount2]\nname = %s\nkeyring = demo\npin_file = ../secrets/demo.pin\n' "$1"; } >"$DIR/gateway/bad.conf"
    "$BUILD/ringkeep-gateway" --config "$DIR/gateway/bad.conf" check
}
t "a mount above another is refused" refused_text 2 'above or below' with_mount teams/a
for name in sys/a a//b a/tune; do t "the mount name $name is refused" refused_text 2 'needs a name' with_mount $name; done

po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
log_in() {
    vault_api sys/auth/team '{"type": "approle"}' && vault_api auth/team/role/r '{"role_id": "r"}' &&
        vault_api auth/team/login "$(vault_api auth/team/role/r/secret-id '{}' | jq '.data + {role_id: "r"}')" | jq -er .auth.client_token >"$DIR/team.token"
}
use_token() { VAULT_TOKEN=$(<"$DIR/team.token") vault_api auth/token/lookup-self; }
restore_keyring() {
    gateway_stop gateway && erase_keyring demo &&
        admin m1 backup restore "$DIR/all.rkbackup" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)" --keyring demo \
            --co-pin-file "$(pin co)" --pin-file "$(pin demo)" && po keyring assign demo demo-client && gateway_start gateway
}
t "a method at its own path issues a token" log_in
t "the token works" use_token
t "a recovery key is created" po backup key 1 alice --out "$DIR/shares"
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
t "the method is disabled" curl -fsS --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -X DELETE "$VAULT_ADDR/v1/sys/auth/team"
t "the keyring is deleted and restored" restore_keyring
t "other methods have their roles" vault_api auth/ci/jobs/role/demo
t "the method stays disabled" refused_text 22 'No auth engine' vault_api sys/auth/team
t "its token stays revoked" refused_text 22 'permission denied' use_token
e2e_finish
