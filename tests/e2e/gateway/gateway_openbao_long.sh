#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The gateway answers like OpenBao, for every route, field, key type and capability. The exceptions are in
# tests/clients/openbao/differences.txt. OpenBao's answers are recorded, so the test does not need it.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"

# The mount `spare` has no keys, so that it can be disabled.
gateway_with_a_spare_mount() {
    local config=$DIR/gateway/gateway.conf
    new_keyring spare && gateway_configure gateway $((BASE + 1797)) &&
        printf '%s\n' '[mount2]' 'name = spare' 'keyring = spare' "pin_file = $(pin demo)" >>"$config" &&
        sed -i '/^\[transit/a service_account = ../pod' "$config" &&
        gateway_start gateway && gateway_write_env gateway
}
MEMBERS=1 t "a cluster is up" up
t "a gateway is up" gateway_with_a_spare_mount
# shellcheck source=/dev/null
. "$DIR/gateway/env" || e2e_finish
# shellcheck disable=SC2034
"$here/tests/clients/openbao/compare.py" "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" key import demo - \
    --pin-file "$(pin demo)" || e2e_failed=1
e2e_finish
