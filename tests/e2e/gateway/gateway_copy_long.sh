#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep-gateway vault-copy` against OpenBao's recorded answers. BAO=PROGRAM runs OpenBao instead, and records them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
checks vault_copy.py
e2e_finish
