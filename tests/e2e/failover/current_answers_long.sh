#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member with a full disk sends away applications, gateways and REST callers, also behind a load balancer.
# It refuses a client that reaches no other member. A member whose peers are paused serves.
if [ -z "${OWN_MOUNTS:-}" ]; then
    unshare -m true 2>/dev/null || { echo "skip a full member: its disk needs a mount namespace"; exit 0; }
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
"$here/tests/lib/balancer.py" $((BASE + 1700)) $((BASE + 1812)) $((BASE + 1812)) $((BASE + 1792)) &
balancer=$!
end_all() { local code=$?; kill "$balancer"; "$here/deploy/down.sh" >/dev/null 2>&1; umount -l "$DIR/m3"; return "$code"; }
trap 'end_all; e2e_end' EXIT
mkdir "$DIR/m3" && mount -t tmpfs -o size=200m,mode=755 none "$DIR/m3" || exit 1
with_rest
gateways_up
clients_at m1 m3
confined() { # confined NAME PORT: starts an application that connects only to this port
    cp -r "$DIR/at-m3" "$DIR/$1"
    sed -i -e "s/^member = .*/member = 127.0.0.1:$2/" -e 's/^id = .*/&\ndiscovery = no/' "$DIR/$1/ringkeep.conf"
    worker "$1" "$DIR/$1/ringkeep.conf"
}
move_gateway() { gateway_stop gateway2 && sed -i "s|^client = .*|client = $(at m3)|" "$DIR/gateway2/gateway.conf" && gateway_start gateway2; }
t "the second gateway uses m3" move_gateway
worker writer "$(at m1)"
worker near "$(at m3)"
confined balanced $((BASE + 1700))
confined alone $((BASE + 1812))
shared() { ask writer make "$1" && for name in near balanced alone; do says "$name" True find "$1" || return; done; }
t "every application finds a new key" shared kept
t "every application finds a second key" shared gone
t "an account is created" as_po account create mia monitor
account=$(new_token mia)
t "a second account is created" as_po account create leaver monitor
revoked=$(new_token leaver)
t "its token works at m3" responds 200 m3 api/v1/status "$revoked"

vault() { curl -sS -m 30 --cacert "$DIR/gateway/ca.crt" -H "X-Vault-Token: $VAULT_TOKEN" "$@"; }
second_responds() { is "$(vault -o /dev/null -w '%{http_code}' "$SECOND_ADDR/v1/$2")" "$1"; }
versions() {
    vault -f -d '{"type": "ecdsa-p256"}' "$VAULT_ADDR/v1/transit/keys/signer" || return
    for version in {2..9}; do
        vault -f -X POST "$VAULT_ADDR/v1/transit/keys/signer/rotate" >/dev/null &&
            second_responds 200 "transit/export/public-key/signer/$version" || return
    done
}
t "each new version exists at the other gateway" versions
child=$(vault -X POST "$VAULT_ADDR/v1/auth/token/create" | json 'd["auth"]["client_token"]')
VAULT_TOKEN=$child t "a new token works there" second_responds 200 auth/token/lookup-self

t "the disk of m3 fills up" fallocate -l $(($(df -B1 --output=avail "$DIR/m3" | tail -n 1) - 8388608)) "$DIR/m3/filler"
is_full() { admin m1 --json member show m3 | grep -qi '"disk": *"full'; }
t "m3 notices that" wait_ok 20 "the full disk" is_full
t "a key is created" ask writer make new
t "a key is destroyed" says writer True destroy gone
VAULT_TOKEN=$child t "the token is revoked" vault -f -X POST "$VAULT_ADDR/v1/auth/token/revoke-self"
sleep 5 # the promised time
for name in near balanced; do
    t "$name: the first call cannot use the destroyed key" says "$name" False signs gone
    t "$name: the new key is found" says "$name" True find new
done
t "an application that reaches only m3 is refused" says alone False signs gone
VAULT_TOKEN=$child t "the second gateway refuses the revoked token" second_responds 403 auth/token/lookup-self
t "m3 is not ready" responds 503 m3 ready
t "m1 is ready" responds 200 m1 ready
t "m1 reports that m3 is behind" status_has m1 'its data may be out of date'
t "REST lists nothing at m3" responds 503 m3 api/v1/keyring/list "$account"
t "an account is deleted" as_po account delete leaver
t "m1 refuses its token" responds 401 m1 api/v1/status "$revoked"
t "m3 does not overrule that" responds 503 m3 api/v1/status "$revoked"
t "m3 still shows its status to a local operator" status_has m3 'its data may be out of date'
t "it does not call a new token unknown" responds 503 m3 api/v1/status "$(new_token mia)"
t "a keyring is created" admin m1 keyring create other --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "m3 does not call it missing" refused_text 3 'use another member' admin m3 keyring show other
t "a client is registered" as_po client register stolen --out "$DIR/stolen"
t "its revocation exits with 8" refused_text 8 'm3 *not confirmed' as_po client revoke stolen
# The next leader can commit nothing with m3 alone, so no member is current.
leading=m1
[ "$(member_field m1 role)" = leader ] || leading=m2
t "the leader is paused" kill -STOP "$(daemon_pid $leading)"
t "m3 still refuses, because its peer has applied more" says alone False signs gone
t "other applications are served by that peer" says near True signs kept
t "it does not use the destroyed key" says near False signs gone
t "the leader resumes" kill -CONT "$(daemon_pid $leading)"
rm "$DIR/m3/filler"
t "m3 is ready once it has space" wait_ok 30 "m3" responds 200 m3 ready
t "its application finds the new key" says alone True find new
t "the cluster is healthy" wait_ok 30 "its status" admin m3 status --check

signal_peers() { kill "-$1" "$(daemon_pid m1)" "$(daemon_pid m2)"; }
t "m1 and m2 are paused" signal_peers STOP
t "without a majority, a search is answered" says near False find absent
t "keys work, and searches do not wait" says near 0 slow_rounds kept 8
t "m3 stays ready" responds 200 m3 ready
t "REST shows its status" responds 200 m3 api/v1/status "$account"
t "the gateway reads a key" second_responds 200 transit/keys/signer
VAULT_TOKEN=$child t "it cannot confirm that a token is unknown" second_responds 503 auth/token/lookup-self
t "m1 and m2 resume" signal_peers CONT
e2e_finish
