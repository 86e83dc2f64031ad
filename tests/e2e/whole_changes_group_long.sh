#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Killed and overlapping changes of a key in an HA group, with an application on each of its keyrings.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "the first one's keyrings are ready" prepare_changes 9
t "the second one has the same version" second wait_ok 30 "version 9" has_version 9
t "its keyring is ready" second allow_changes demo
t "the HA group is created" make_group
every_change group demo-ha
t "two KMIP gateways are configured" prepare_gateways
t "the first one mounts the group" sed -i 's/ringkeep.conf/group.conf/; s/= demo$/= demo-ha/' gateway/gateway.conf
changes group demo-ha missed:rotated:{trim,destroy} missed:entry:{renew,destroy} missed:kmip:kmip-destroy
e2e_finish
