#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the gateway's Kubernetes KMS socket with curl, and its KMIP listener with PyKMIP.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
MEMBERS=1 t "a member is up" up
t "a gateway starts" both_up gateway $((8200 + BASE))
t "a second gateway starts with export_keys" both_up gateway2 $((8210 + BASE)) "export_keys = yes"

rules kms missing gateway
(umask 077 && openssl rand -hex 32 >"$DIR/etcd.hex")
t "a known AES key is imported for KMS" client key import demo "$DIR/etcd.hex" --type aes:256 --label etcd --pin-file "$(pin demo)"
rules kms calls gateway
for state in decrypt-only disabled enabled; do
    t "the KMS key becomes $state" client key config demo etcd --state $state --pin-file "$(pin demo)"
    [ $state = enabled ] || rules kms stopped gateway $state
done
rules kmip guarded gateway gateway2

broken() { # broken SED_SCRIPT: starts a gateway without transit and monitoring beside the first
    sed -e '/^\[transit/,/^\[mount/{/^\[mount/!d}' -e "$1" "$DIR/gateway/gateway.conf" >"$DIR/gateway/broken.conf"
    timeout 30 "$BUILD/ringkeep-gateway" --config "$DIR/gateway/broken.conf"
}
t "a gateway does not take over a KMS socket that is in use" refused_text 1 'kms.sock: Address already in use' broken ''
t "a gateway does not replace a regular file with its KMS socket" refused_text 1 'ca.crt: Address already in use' broken 's/kms.sock/ca.crt/'
t "an unknown group for the KMS socket is refused" refused_text 2 "no group 'no-such'" broken '/\[kms]/a group = no-such'
t "KMIP does not start without a CA" refused_text 2 'requires .*clients' broken 's/kms.sock/other.sock/; /^clients/d'

readable() {
    local g
    (umask 077 && echo first-password >"$DIR/first")
    admin m1 keyring create databases --policy readable_derived=1 --co-pin-file "$(pin co)" --password-pin-file "$DIR/first" &&
        admin m1 keyring assign databases demo-client --po-pin-file "$(pin po)" &&
        client keyring password databases --pin-file "$DIR/first" --new-pin-file "$(pin demo)" || return
    for g in gateway gateway2; do
        gateway_stop $g && rm "$DIR/$g/token" && sed -i 's/^keyring = demo/keyring = databases/' "$DIR/$g/gateway.conf" &&
            gateway_start $g && gateway_write_env $g || return
    done
}
sed -i "/\[kms]/a group = $(id -gn)" "$DIR/gateway/gateway.conf"
sed -i "/\[kms]/a group = $(id -g)" "$DIR/gateway2/gateway.conf"
t "both gateways switch to a keyring that allows readable keys" readable
t "a group, by name or number, may use the KMS socket" is "$(stat -c %a:%g "$DIR"/gateway{,2}/kms.sock | uniq)" "660:$(id -g)"
rules kmip exporting gateway gateway2

restart() { gateway_stop gateway && gateway_start gateway; }
unreadable() { "$BUILD/ringkeep-gateway" --config "$DIR/gateway/gateway.conf" check 2>&1 | sed -n 's/.*return the registered key [0-9a-f]* //p'; }
echo "accept_unreadable = yes" >>"$DIR/gateway/gateway.conf"
t "a gateway restarts with accept_unreadable" restart
rules kmip unreadable gateway gateway2
t "check lists only the key that is unreadable without consent" is "$(unreadable)" "'master'"
t "the gateway restarts" restart
t "the gateway warns at startup about the unreadable key" wait_ok 30 "the warning" grep -rqs -D skip "registered key .* 'master'" "$DIR/gateway"

t "the keyring forbids changes of attributes" client policy set --keyring databases --policy change_attributes=0 --pin-file "$(pin demo)"
rules kmip create gateway gateway2
key_ids() { client key list databases --json --pin-file "$(pin demo)" | json "{len(r['id']) for r in d['rows'] if r['class'].endswith('key')}"; }
t "new KMIP keys get a CKA_ID although attributes cannot be changed" is "$(key_ids)" "{32}"

ssh-keygen -q -N '' -t ed25519 -f "$DIR/alice"
t "an approval rule covers every key" admin m1 approval rule key 1 "alice=$DIR/alice.pub" databases --po-pin-file "$(pin po)"
rules kmip withheld gateway gateway2
