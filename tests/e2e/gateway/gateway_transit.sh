#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The transit API on two gateways, with hvac: every route, the logins, bad input and the metrics.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
checks routes.py
checks contexts.py
checks chains.py
checks logins.py
STORED=$BUILD/tests/standalone/stored_client checks policies.py

user() { client "$@" --pin-file "$(pin demo)"; }
transit() ( # transit PATH BODY
    # shellcheck source=/dev/null
    . "$DIR/gateway/env"
    curl -sS --fail-with-body --cacert "$VAULT_CACERT" -H "X-Vault-Token: $VAULT_TOKEN" -d "$2" "$VAULT_ADDR/v1/transit/$1"
)
forged() { refused_text 1 'does not match its private' user verify demo swapped --in "$here/VERSION" --signature "$DIR/forged"; }
t "a named key's public key is swapped for a foreign one" "$BUILD/tests/standalone/named_client" "$DIR/client/ringkeep.conf" "$(pin demo)" swap
t "transit refuses to encrypt with the swapped public key" refused_text 22 'destroyed or replaced' transit encrypt/swapped '{"plaintext":"aGk="}'
t "the CLI refuses to encrypt with the swapped public key" refused_text 1 'does not match' user encrypt demo swapped --in "$here/VERSION" --out "$DIR/sealed"
t "the foreign key signs" user sign demo foreign --in "$here/VERSION" --out "$DIR/forged"
t "the named key does not accept the foreign key's signature" forged
t "the key is rotated" transit keys/swapped/rotate '{}'
t "transit encrypts again after the rotation" transit encrypt/swapped '{"plaintext":"aGk="}'
t "the foreign signature is still refused after the rotation" forged

metrics() {
    curl -fsS "http://127.0.0.1:$((BASE + 1798))/ready" && curl -fsS "http://127.0.0.1:$((BASE + 1798))/metrics" >"$DIR/metrics" &&
        promtool check metrics <"$DIR/metrics" && grep -x 'ringkeep_gateway_mount_up{mount="transit"} 1' "$DIR/metrics" &&
        grep -x 'ringkeep_gateway_requests_total{protocol="transit",operation="decrypt",status="207"} 1' "$DIR/metrics"
}
t "the metrics count requests" metrics
t "only the owner can read the gateway's token files" is "$(stat -c %a "$DIR"/gateway/{env,token} | sort -u)" 600

misconfigured() { # misconfigured SED_SCRIPT MESSAGE
    sed "$1" "$DIR/gateway/gateway.conf" >"$DIR/gateway/bad.conf"
    refused_text 2 "$2" timeout 60 "$BUILD/ringkeep-gateway" --config "$DIR/gateway/bad.conf"
}
t "the gateway reports a misspelled setting with its line" misconfigured s/^keyring/keyrnig/ 'bad.conf:[0-9]+: unknown key'
t "the gateway reports a missing password file" misconfigured s/demo.pin/none.pin/ 'none.pin: No such file'
t "the gateway reports an invalid TLS key file" misconfigured s/tls.key/ca.crt/ 'ca.crt must be'
t "the gateway reports a port that is in use" refused_text 1 'in use' gateway gateway
stops() { gateway_pid gateway2 && "$here/deploy/down.sh" && ! gateway_pid gateway2 && grep stopping "$DIR/gateway/gateway.log"; }
t "make down stops the gateways" stops
e2e_finish
