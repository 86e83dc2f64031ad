#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The gateway's part of the recipe for OpenBao's PKI engine.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
eval "$("$here/tests/lib/docs_block.py" 'vault_api()')"
export -f vault_api
t "the recipe creates a key, a policy and a token" recipe 'vault_api transit/keys/ca '
checks pki.py
e2e_finish
