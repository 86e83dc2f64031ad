#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills the commands that change a key whose objects exceed one Raft command.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
MEMBERS=1 t "a member is up" up
t "its keyrings are ready" prepare_changes
changes single demo phases:large-file:import-large:destroy:undelete
e2e_finish
