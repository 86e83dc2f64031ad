#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The last step of `make up`: starts a gateway that serves the keyring `demo` as the mount `transit`.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$(dirname "$0")/gateway_lib.sh"
# Vault's port, unless BASE gives this cluster its own range.
gateway_up gateway $((${BASE:-0} == 0 ? 8200 : BASE + 1797))
echo ""
echo "A gateway serves the keyring as the mount 'transit' of Vault's API."
sed -n '/ VAULT_TOKEN=/d; s/^export/ /p' "$DIR/gateway/env"
echo "  to set these and VAULT_TOKEN:  . $(quoted "$DIR/gateway/env")"
