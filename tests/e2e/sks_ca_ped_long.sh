#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The PO's key holders rotate the CA, and an activated role stays activated.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
MEMBERS=1 t "a cluster of one is up" up
t "holders have keys" token_holders alice bob carol
t "the PO is enrolled" enroll po --po-pin-file "$(pin po)"
t "and so is the KRCO" enroll krco --keyring demo --pin-file "$(pin demo)"
t "which is activated" quorum "alice bob" role activate demo krco --out challenge.pin
for n in 1 2; do
    t "rotation $n starts" quorum "alice bob" ca rotate start --ped po
    t "the role logs in" client key list demo --pin-file challenge.pin
    t "it ends" quorum "alice bob" ca rotate end --force --ped po
    t "the role still logs in" client key list demo --pin-file challenge.pin
done
e2e_finish
