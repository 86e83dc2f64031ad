#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Killed and missed changes of a key in an HA group, with an application on each of its keyrings.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
prepare_group
killed_changes group demo-ha
t "two KMIP gateways are configured" prepare_gateways
t "the first one mounts the group" sed -i 's/ringkeep.conf/group.conf/; s/= demo$/= demo-ha/' gateway/gateway.conf
changes group demo-ha missed:rotated:{trim,destroy} missed:entry:{renew,destroy} missed:ordinary-pair:disable \
    missed:kmip:'*' bypassed:kmip:kmip-rekey
e2e_finish
