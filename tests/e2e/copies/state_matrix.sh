#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Crosses three states of a key with the quicker ways to use, copy or destroy it (tests/states/matrix.py).
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/key_states.sh
. "$here/tests/lib/key_states.sh"
MEMBERS=1 t "a member is up" up
t "a strict keyring is created" strict_keyrings keys
t "a gateway serves it" gateway_for keys $((8200 + BASE))
matrix keys quick
e2e_finish
