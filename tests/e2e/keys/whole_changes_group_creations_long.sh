#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Overtaken creations, imports and undeletions in an HA group, with an application on each of its keyrings.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
prepare_group
overtaken_creations group demo-ha
e2e_finish
