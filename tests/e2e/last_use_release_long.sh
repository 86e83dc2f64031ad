#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Under a hold, refused attempts and a crash leave nothing that the real 0.7.0 cannot read, and the listing says what it lacks.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
use_release 3ff1b526 # 0.7.0
cd "$DIR" || exit 1
MEMBERS=1 step "0.7.0 starts one member" old "$tree/deploy/up.sh"
step "it keeps uses" wait_ok 30 "version 9" keeps_uses
step "it holds its version" old po m1 cluster hold
for k in job idle; do step "the key $k is disabled" eval "keys create $k --type ecdsa-p256 && keys config $k --state disabled"; done
t "a key retires a version" eval 'keys create old --type ecdsa-p256 && keys rotate old && keys config old --min-decryption 2'
t "0.7.0's member does not disturb a refusal by the library" refused_text 1 'too old' sign_by old@1
t "it has not taken that for a use" use_is old never

step "the member is upgraded" restart_alone
t "a job is refused" refused_text 1 disabled sign_by job
t "the running member knows that" refused_text 0 '^last_refused_client +demo-client' keys show job
t "nothing is claimed about the other key" refused_text 0 '^last_refused +unknown' keys show idle
t "the listing marks that key" refused_text 0 '^idle .* refusals_not_kept' keys list --unused 0s
t "the daemon is killed" kill -KILL "$(daemon_pid m1)"
step "the member restarts" restart_alone
t "the job is refused again" refused_text 1 disabled sign_by job
step "the member returns to 0.7.0" old restart_alone
t "the member stops" stop_member m1
t "0.7.0 finds its files consistent" "$released/ringkeep" check m1

step "the member is upgraded again" restart_alone
t "the job is refused a third time" refused_text 1 disabled sign_by job
step "the upgrade is finalized" eval 'po m1 cluster finalize && wait_ok 30 "version 10" keeps_refusals'
step "the member restarts once more" restart_alone
t "the attempt from before the version rose is stored" is "$(use_field job last_refused_client)" demo-client
t "0.7.0's command line takes it for no use" old use_is job unknown
e2e_finish
