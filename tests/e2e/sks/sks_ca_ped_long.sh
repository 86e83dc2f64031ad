#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The PO's key holders rotate the CA, while an activated role and its STC session keep working.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
MEMBERS=1 t "a cluster of one is up" up
t "an STC client is registered" register_secure
t "three key holders get PED keys" token_holders alice bob carol
t "the PO is enrolled" enroll po --po-pin-file "$(pin po)"
t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t "the KRCO is activated" quorum "alice bob" role activate demo krco --out challenge.pin
cp challenge.pin "$(pin demo)"
application secure marker-of-the-rotation
t "an application signs through STC" gives OK key label sign
# The application moves its login to the next ticket key five seconds after the start.
follows() { [ $SECONDS -gt $((started + 7)) ] && cmp secure/ca.crt m1/tls/ca.crt; }
for n in 1 2; do
    t "rotation $n starts" quorum "alice bob" ca rotate start --ped po
    started=$SECONDS
    t "the application adopts the new CA" repeat_until 30 "its new CA" follows gives OK sign
    t "the activated KRCO logs in during the rotation" client key list demo --pin-file challenge.pin
    t "rotation $n ends" quorum "alice bob" ca rotate end --force --confirm "$(cluster_label)" --ped po
    t "the activated KRCO logs in after the rotation" client key list demo --pin-file challenge.pin
    t "the application keeps its login" gives OK sign verify list
    t "a new STC channel opens after the rotation" secure key list demo
done
e2e_finish
