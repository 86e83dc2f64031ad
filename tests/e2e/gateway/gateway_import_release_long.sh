#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keys from Vault keep their mark and their results after a gateway of 0.5.0 has rotated or configured them.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
use_recording gateway
t "the member starts" start_recorded
t "its version rises" version_rises
MEMBERS=1 gateways_up
checks imports.py known_answers imported_keys_follow_openbao
e2e_finish
