#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills each command that changes a key before each of its writes, and lets other commands overtake it there.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
MEMBERS=1 t "a member is up" up
t "its keyrings are ready" prepare_changes
t "two KMIP gateways are configured" prepare_gateways
t "blobs and backups are possible" prepare_restores
changes whole demo count:{nothing,rotated,file,kmip-nothing,kmip}:'*' {count,kill}:transit-backup:'*'
every_change whole demo
changes whole blobs kill:extracted:insert pair:extracted:insert:{insert,destroy} pair:saved:undelete:restore
changes whole demo kill:{kmip-nothing,kmip}:'*' pair:kmip-nothing:'*':kmip-create pair:kmip:'*:*'
e2e_finish
