#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Killed and overlapping changes that take effect write by write. A lowered limit lets small keys do that, as large ones do.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
MEMBERS=1 t "a member is up" up
t "its keyrings are ready" prepare_changes
t "blobs and backups are possible" prepare_restores
export RINGKEEP_TEST_TRANSACTION_WRITES=0
changes single demo kill:nothing:import kill:rotated:{trim,destroy} kill:{deleted,file,entry-deleted,elsewhere}:'*' \
    kill:pairs:destroy kill:entry:{renew,destroy}
overtaken_creations single demo
overtaken_updates single demo
changes single demo pair:elsewhere:clone:{clone,rotate,destroy} abandon:deleted:undelete straddle:entry-deleted:undelete
changes single blobs kill:extracted:insert pair:extracted:insert:insert pair:saved:undelete:restore
refused_imports
e2e_finish
