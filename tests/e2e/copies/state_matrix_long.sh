#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Crosses every state of a key with every way to use, copy or destroy it, in a keyring and in an HA group (tests/states/matrix.py).
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/key_states.sh
. "$here/tests/lib/key_states.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
load_probe() {
    cd "$DIR" && build_modules probe && po module load keys --in probe.rkm --publisher publisher.pub --password-pin-file "$(pin demo)"
}
t "the last release is built" release_build "$LAST_RELEASE" programs
old=$(release_tree "$LAST_RELEASE")/build/dev
MEMBERS=1 t "a member is up" up
t "it allows modules" set_policy_50 1
t "strict keyrings are created" strict_keyrings keys target
t "a module is loaded" load_probe
t "an HA group is created" make_pair
t "a gateway serves the keyring" gateway_for keys $((8200 + BASE))
t "a gateway serves the group" gateway_for pair $((8210 + BASE))
matrix keys all "$old"
matrix pair all "$old"
e2e_finish
