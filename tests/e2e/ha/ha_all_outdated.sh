#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each keyring of an HA group has missed another change of a key. The refusal names that cause and its remedy.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/sequences.sh
. "$here/tests/lib/sequences.sh"
cause="each keyring of the HA group has missed a different change of this key.*'ringkeep hagroup synchronize'"
transit() {
    curl -sS --noproxy '*' --max-time 60 --cacert gateway/ca.crt -H "X-Vault-Token: $(<gateway/token)" -w ' %{http_code}' -d '{"input": "AAAA"}' \
        "https://127.0.0.1:$((BASE + 1797))/v1/pair/sign/orders" | tr -d '\n'
}
signs() { CONF=$DIR/application/ringkeep.conf as_user sign pair orders --in gateway/ca.crt --out signature; }
sequences_up
t "the group has a key" as_user key create pair orders --type ec:P-256
t "the gateway uses it" wait_ok 20 "a signature" refused_text 0 ' 200$' transit
t "one keyring protects it" as_user key config left orders --deletion protect
t "the other records its signatures" as_user key config right orders --record-signatures on
t "the gateway names the cause" wait_ok 20 "the refusal" refused_text 0 "\\[\"$cause\"\\].* 503$" transit
t "the command line names the cause" refused_text 3 "sign: $cause" signs
t "the group is synchronized" as_user hagroup synchronize pair
t "the gateway uses the key again at once" refused_text 0 ' 200$' transit
e2e_finish
