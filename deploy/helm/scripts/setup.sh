#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The setup Job. It generates the keys that the pods need, runs `ringkeep apply`, and saves each client's files in a
# Secret. A key is saved before it is used and is never replaced, so the Job may be interrupted and repeated.
set -euo pipefail
shopt -s inherit_errexit
umask 077
cd /tmp
APPLY_ATTEMPTS=5
CERTIFICATE_DAYS=7300 # each is pinned by its peers; to replace one, delete its Secret
# shellcheck source=deploy/helm/scripts/api.sh
. /config/api.sh

certify() { # certify SECRET ALTERNATIVE-NAMES [OPTION ..]
    load "$1"
    [ -s "$1/tls.key" ] || openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1/tls.key"
    [ -s "$1/tls.crt" ] || openssl req -x509 -key "$1/tls.key" -days "$CERTIFICATE_DAYS" -subj "/CN=$RELEASE-$1" \
        -addext "subjectAltName=$2" -addext basicConstraints=critical,CA:FALSE "${@:3}" -out "$1/tls.crt"
}

for key in ${PASSWORDS:?}; do
    [ -s "/passwords/$key" ] || fail "the Secret ${PASSWORD_SECRET:?} is missing or has no key '$key'; add it"
done

certify setup DNS:setup
save setup
certify admin DNS:admin
cp setup/tls.crt admin/setup.crt
save admin
certify monitoring "DNS:$RELEASE-members"
[ -s monitoring/token ] || printf %s "$(openssl rand -hex 32)" >monitoring/token
save monitoring
if [ -n "${GATEWAY_NAMES:-}" ]; then
    certify gateway-tls "$GATEWAY_NAMES" -addext extendedKeyUsage=serverAuth
    save gateway-tls
fi
for name in ${CLIENTS?}; do
    load "client-$name"
    if [ ! -s "client-$name/client.key" ]; then
        ringkeep client init "client-$name" >/dev/null
        save "client-$name"
    fi
    [ ! -e "client-$name/ringkeep.conf" ] || echo yes >setup/created
    # A mounted Secret is read-only, so the client cannot renew its certificate or save its members and slots itself.
    find "client-$name" -type f ! -name client.key -delete
done

# If every volume is lost, the members must stay empty for a restore. Without a label, `apply` creates no cluster.
cat /config/cluster.conf >cluster.conf
if [ -e setup/created ]; then
    echo "this release has a cluster; no other is created while the Secrets $RELEASE-setup or $RELEASE-client-* exist"
    sed -i 's/^label = /# &/' cluster.conf
elif ! grep -q '^label = ' cluster.conf; then
    # The backup has the clients' names, but their private keys were in the lost namespace's Secrets.
    echo "this release creates no cluster; once a backup is restored, its clients get the keys in $RELEASE-client-*"
    sed -i '/^\[client /a replace_key = yes' cluster.conf
fi

# Argo CD repeats a failed Job by itself, which would use up a role's attempts with the same wrong password.
inputs() { { echo "${RUN:?}" && cat setup/tls.key /passwords/* && { [ ! -e setup/cores ] || cat setup/cores; }; } | sha256sum; }
[ ! -e setup/refused ] || [ "$(<setup/refused)" != "$(inputs)" ] ||
    fail "the cluster has refused this Job before; correct the Secret $PASSWORD_SECRET, or remove the key 'refused' from the Secret $RELEASE-setup"

# Members may be restarting for the same upgrade. Only "unreachable" and "sealed" are retried, never a wrong password.
for ((attempt = 1; ; attempt++)); do
    code=0
    ringkeep apply cluster.conf --pins setup/cores || code=$?
    [ "$code" != 8 ] || code=0 # a member has yet to confirm that a lost key is revoked; the new keys must be saved
    [ "$code" != 0 ] || echo yes >setup/created
    if [ "$code" = 4 ]; then inputs; else echo no; fi >setup/refused
    save setup
    [[ $code == [37] && $attempt -lt $APPLY_ATTEMPTS ]] || break
    echo "trying again"
    sleep 10
done
[ "$code" != 3 ] || echo "if you have corrected the members' settings and the rollout Job does not replace their pods, delete them"
[ "$code" != 4 ] || echo "/passwords is the Secret $PASSWORD_SECRET, and setup/cores is the key 'cores' of the Secret $RELEASE-setup"
[ "$code" = 0 ] || fail "ringkeep apply exited with $code; follow its message above"
for name in $CLIENTS; do
    [ -s "client-$name/login.state.slots" ] || fail "client $name has no slot list; correct the cause in the warning above"
    save "client-$name"
done
echo "the cluster is ready"
