#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# While the cluster is held at version 9, a listing says what it lacks about refused attempts. They are stored once the version rises.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
cd "$DIR" || exit 1
BIN=$BUILD/tests/version9 MEMBERS=1 t "a member of version 9 is up" up
t "it keeps uses" wait_ok 30 "version 9" keeps_uses
t "it holds its version" po m1 cluster hold
for k in job idle; do t "the key $k is disabled" eval "keys create $k --type ecdsa-p256 && keys config $k --state disabled"; done

t "the member is upgraded" restart_alone
t "a job is refused" refused_text 1 disabled sign_by job
t "the running member knows that" refused_text 0 '^last_refused_client +demo-client' keys show job
t "nothing is claimed about the other key" refused_text 0 '^last_refused +unknown' keys show idle
t "the listing marks that key" refused_text 0 '^idle .* refusals_not_kept' keys list --unused 0s
t "the daemon is killed" kill -KILL "$(daemon_pid m1)"
t "the member restarts" restart_alone
t "the job is refused again" refused_text 1 disabled sign_by job
t "the upgrade is finalized" eval 'po m1 cluster finalize && wait_ok 30 "version 10" keeps_refusals'
t "the member restarts once more" restart_alone
t "the attempt from before the version rose is stored" is "$(use_field job last_refused_client)" demo-client
e2e_finish
