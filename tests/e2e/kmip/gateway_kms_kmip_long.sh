#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the recipes of docs/integrations/kubernetes.md and kmip.md with kube-apiserver's encryption code, OpenBao's KMIP
# seal and PyKMIP, while members and a gateway stop. Also races two gateways, and sends slow and mutated requests.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
t "make kms-kmip-clients has built the Go clients" test -x "$here/build/go/kms_kmip"
t "a cluster is up" up
t "a gateway starts" both_up gateway $((8200 + BASE))
t "a second gateway starts" both_up gateway2 $((8210 + BASE))
t "a key is generated for etcd" client key create demo --type aes:256 --label etcd --pin-file "$(pin demo)"
real() (cd "$DIR/$1" && timeout 120 "$here/build/go/kms_kmip" "${@:2}")
for g in gateway gateway2; do
    sed "s|/run/ringkeep-gateway|$DIR/$g|" "$here/examples/kubernetes/encryption.yaml" >"$DIR/$g/encryption.yaml"
done
t "kube-apiserver stores a Secret" real gateway store "$DIR/one"
t "another kube-apiserver reads the Secret through the second gateway" real gateway2 current "$DIR/one"
t "a running kube-apiserver notices a key rotation" real gateway follow "$DIR/one" \
    "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" key rotate demo etcd --pin-file "$(pin demo)"
t "a Secret is stored under the new key version" real gateway store "$DIR/two"

example() (cd "$DIR/gateway" && recipe kmip python | sed "s/5696/$((8202 + BASE))/" | /usr/bin/python3 -W ignore - >"$DIR/uid")
t "the documented PyKMIP example runs" example
seal() { recipe kmip hcl | sed "s/5696/$((8212 + BASE))/; s/IDENTIFIER/$1/; s/AES_GCM/$2/" | real gateway2 seal; }
t "OpenBao's KMIP seal works with the key from PyKMIP" seal "$(cat "$DIR/uid")" AES_GCM
rsa=$(client --json key create demo --type rsa:2048 --label unseal --pin-file "$(pin demo)" | grep -oP '"object": *"\K\w+' | head -n 1)
t "OpenBao's KMIP seal works with an RSA key from the CLI" seal "$rsa" RSA_OAEP_SHA256
(rules kms slow gateway && exit "$e2e_failed") &
slow=$!
rules kmip stress gateway gateway2
wait "$slow" || e2e_failed=1

crash() {
    gone() { ! gateway_pid gateway; }
    kill -KILL "$(gateway_pid gateway)" && wait_ok 20 "its end" gone && nap 0.5 && gateway_start gateway
}
t "a gateway restarted after a kill replaces its stale socket" crash
writers() { gateway gateway root-token >"$DIR/writers" && gateway gateway root-token >>"$DIR/writers"; }
t "two more root tokens are issued" writers
for m in m1 m2; do
    t "$m stops" stop_member $m
    t "kube-apiserver reads the old Secret after a member stops" real gateway stale "$DIR/one"
    t "kube-apiserver reads the new Secret after a member stops" real gateway2 current "$DIR/two"
    t "OpenBao's seal works after a member stops" seal "$(cat "$DIR/uid")" AES_GCM
done
rules kms crowded gateway
