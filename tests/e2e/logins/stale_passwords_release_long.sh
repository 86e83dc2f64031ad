#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# While the cluster version is held, repeated wrong passwords destroy nothing, and what the member remembers of them does not
# keep it from going back to the last release.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/stale.sh
. "$here/tests/lib/stale.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
export MEMBERS=1
cd "$DIR" || exit 1
at() { echo "$DIR/client/ringkeep.conf"; }
make_owned() { old make_key release && old at_member m1 key assign demo release --new-key-secret-file right.data; }
jobs_fail() { refused 4 so_login m1 --so-pin-file old.data && refused 4 sign_with m1 release old.data; }
secret right.data the-data-of-this-year && secret old.data the-data-of-last-year && secret new.data a-new-guess

use_release "$LAST_RELEASE"
release=$(cat "$tree/VERSION")
t "$release starts a cluster" old "$tree/deploy/up.sh"
t "$release makes a key with authorization data" make_owned
was=$(member_field m1 cluster_version)
t "the version of $release is held" old po m1 cluster hold
t "$release is upgraded" restart_alone
t "jobs repeat wrong passwords at the version of $release" repeat 12 jobs_fail
t "the member restarts at the version of $release" restart_alone
t "the jobs go on at the version of $release" repeat 12 jobs_fail
t "the version of $release has stayed" is "$(member_field m1 cluster_version)" "$was"
t "the member goes back to $release" old restart_alone
t "$release signs" old sign_with m1 release right.data
t "$release logs the HSM SO in" old so_login m1 --so-pin-file "$(pin so-m1)"
t "$release is upgraded again" restart_alone
t "other guesses leave one attempt after $release" repeat 2 refused 4 so_login m1 --so-pin-file new.data
t "the refusal has outlasted $release" refused_text 4 'not counted' so_login m1 --so-pin-file old.data
e2e_finish
