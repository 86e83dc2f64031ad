#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A sample of killed and overlapping changes of a key. The tests whole_changes*_long have all of them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
MEMBERS=1 t "a member is up" up
t "its keyrings are ready" prepare_changes
changes whole demo count:nothing:create count:pairs:{rotate,destroy} kill:{new,deleted,elsewhere,file}:'*' kill:rotated:destroy \
    pair:new:rotate-first:rotate-first pair:entry:destroy:undelete
refused_imports

described() { # prints what transit says of the key `lost`
    curl -sS --fail --noproxy '*' --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" \
        "https://127.0.0.1:$((BASE + 1797))/v1/transit/keys/lost" |
        jq -c '[.data.supports_encryption, .data.supports_decryption, (.data.keys, .warnings | length)]'
}
t "a gateway is up" gateway_up gateway $((BASE + 1797))
t "a key is created whose deletion is allowed" eval 'as_user key create demo lost && as_user key config demo lost --deletion allow'
t "transit describes it as usable" is "$(described)" '[true,true,1,0]'
RINGKEEP_CONF=$DIR/client/ringkeep.conf t "PKCS#11 destroys its only version" foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" \
    --token-label demo --pin "$(<"$(pin demo)")" --delete-object --type secrkey --label lost
t "transit describes it as unusable, with a warning" is "$(described)" '[false,false,0,1]'
e2e_finish
