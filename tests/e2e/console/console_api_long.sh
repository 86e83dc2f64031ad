#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the web console's server on three members: TLS, expiry, the largest lists, and a member that is down.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/console.sh
. "$here/tests/lib/console.sh"
export KEYRINGS=${KEYRINGS:-3500} CLIENTS=${CLIENTS:-10000}
check() { /usr/bin/python3 "$here/tests/e2e/console/console_api.py" "$@" || e2e_failed=1; }
CONSOLE=1 t "three members are up" up
t "a monitor account is created" admin m1 account create mia monitor --po-pin-file "$(pin po)"
t "an OpenID provider is configured" console_oidc m1 mia
clients_at m3
check one_address load settings oidc_tls certificate expiry
t "m3 stops" stop_member m3
check degraded
t "the cluster is filled to $KEYRINGS keyrings and $CLIENTS clients" console_fill $((KEYRINGS - 1)) $((CLIENTS - 2))
check lists
t "m2 stops" stop_member m2
check critical
e2e_finish
