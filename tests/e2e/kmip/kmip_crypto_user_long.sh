#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A KMIP mount with the role cu uses keys, also those that it must import for each use, and stores nothing.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
MEMBERS=1 t "a member is up" up
t "a gateway starts" both_up gateway $((8200 + BASE))
t "a second gateway starts" both_up gateway2 $((8210 + BASE))
becomes_user() {
    local conf=$DIR/gateway2/gateway.conf
    client role set demo cu --pin-file "$(pin demo)" --new-pin-file "$(pin po)" &&
        client keyring password demo --role cu --pin-file "$(pin po)" --new-pin-file "$(pin co)" &&
        gateway_stop gateway2 && sed -i '/^\[kmip/,$s/^mount = .*/mount = use/' "$conf" &&
        printf '[mount2]\nname = use\nkeyring = demo\nrole = cu\npin_file = %s\n' "$(pin co)" >>"$conf" && gateway_start gateway2
}
t "the second KMIP mount gets the role cu" becomes_user
rules kmip crypto_user gateway gateway2
e2e_finish
