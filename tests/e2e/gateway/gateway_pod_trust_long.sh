#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Which CAs a Kubernetes login trusts in a pod. A mount namespace has the test's own service account and system CAs.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m true 2>/dev/null; then
        echo "skip a pod's CAs: needs root and namespaces"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
mount -t tmpfs none /var/run && mount -t tmpfs none /etc/ssl/certs || exit 1
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
for name in public cluster stranger; do
    mkdir "$DIR/$name"
    t "the $name server has a CA" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$name" \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$DIR/$name/tls.key" -out "$DIR/$name/tls.crt"
    cp "$DIR/$name"/{tls,ca}.crt
done
cp "$DIR/public/ca.crt" /etc/ssl/certs/ca-certificates.crt && ln -s "$_" "$DIR/system.crt"
mkdir -p /var/run/secrets/kubernetes.io/serviceaccount && ln -s "$_" "$DIR/pod"
PYTHONPATH=$here/tests/lib checks pod_trust.py
e2e_finish
