#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# KMIP with so many keys that their identifiers exceed an ordinary response. It prints times; KEYS sets the number.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_many.sh
. "$here/tests/lib/kmip_many.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
KEYS=${KEYS:-65000}
t "an application is added" store_up
t "it creates $KEYS keys" many "create(range($KEYS))"
measure_many
t "responses that nobody reads take bounded memory" many 'stall()'
gateway_stop gateway
e2e_finish
