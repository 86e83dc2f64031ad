#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A group and clients of the last release, while one of its two clusters is upgraded.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
trap 'ha_end; e2e_end' EXIT
MEMBERS=1
use_release "$LAST_RELEASE"
step "two clusters of the release start" old two_clusters
cd "$DIR" && umask 077 || exit
for k in doomed revived; do t "the first has the key $k" old as_user key create demo --type ec:P-256 --label $k; done
for k in orders invoices; do t "it has the named key $k" old three_versions demo $k; done
step "the release creates a group" old make_group
repairs() { grouped hagroup synchronize demo-ha "$@" && refused_text 0 ': 0 copied, 0 changed, 0 destroyed' grouped hagroup synchronize demo-ha; }
t "this build synchronizes it" repairs --prune
step "the first cluster is upgraded" restart_alone
step "its version rises" wait_ok 30 "the new version" version_is "$(command_version "$here") no"

t "a client of the release destroys a key there" old as_user key destroy demo doomed
t "it trims the named key" eval 'old as_user key config demo orders --min-decryption 3 --min-encryption 3 && old as_user key trim demo orders 3'
t "this build synchronizes the two releases" repairs
t "the key is gone in both" both lacks doomed
t "the trimmed versions are gone in both" both lacks orders@2
t "the release's client accepts the result" refused_text 0 ': 0 copied, 0 changed, 0 destroyed' old grouped hagroup synchronize demo-ha
t "the group undeletes the key" eval 'grouped key undelete demo-ha doomed && repairs && both holds doomed'

t "the old cluster trims a key" eval 'second old as_user key config demo invoices --min-decryption 3 --min-encryption 3 && second old as_user key trim demo invoices 3'
for run in first second; do
    t "the $run synchronization reports that" refused_text 8 'has trimmed this version' grouped hagroup synchronize demo-ha
done
t "the versions have not returned" second lacks 'invoices@[12]'
t "the group finishes the trim" eval 'grouped key trim demo-ha invoices 3 && repairs && both lacks invoices@2'

t "another key is destroyed" old as_user key destroy demo revived
t "the release's synchronization still copies it back" eval 'old grouped hagroup synchronize demo-ha && both holds revived'
t "this build leaves it at that" eval 'repairs && both holds revived'

t "the old cluster's keyring leaves the group" grouped hagroup remove demo-ha demo@1
t "the other one leaves too" grouped hagroup remove demo-ha demo@0
t "it destroys a key" as_user key destroy demo revived
t "this build creates a group of both releases" make_group
t "the key is in both again" both holds revived
e2e_finish
