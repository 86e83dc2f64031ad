#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Holds the version of a one-member cluster, upgrades it, goes back, upgrades again and finalizes. This build, with the
# previous command version, stands in for the old release. version_hold_release_long.sh uses the last release.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
older=$BUILD/tests/older
BIN=$older MEMBERS=1 t "a member of the previous version is up" up
was=$(member_field m1 cluster_version)
t "a new cluster is not held" version_is "$was no"
t "a hold needs the PO password" refused 4 admin m1 cluster hold --po-pin-file "$(pin demo)"
t "the PO holds the version" po m1 cluster hold
t "the hold can be repeated" po m1 cluster hold
t "the member is upgraded" restart_alone
newest=$(member_field m1 knows_version)
t "the upgraded member stays at the old version" version_stays "$was yes"
t "status shows the hold" refused_text 0 "version is held at $was" admin m1 status
t "the hold is not listed as a role" prints_no cluster-version-hold admin m1 account roles
t "no account can have it as a role" refused_text 2 'reserved for the hold' po m1 account create rita cluster-version-hold
t "it cannot be deleted as a role" refused_text 2 'cluster finalize' po m1 account delete-role cluster-version-hold
t "a dry run names both versions" refused_text 0 "from $was to $newest" admin m1 cluster finalize --dry-run
t "a key is made during the hold" make_key held
undeletes() { make_key "$1" && client key destroy demo "$1" --pin-file "$(pin demo)" && client key undelete demo "$1" --pin-file "$(pin demo)"; }
t "the keyring has no grace period" krso --policy key_grace_days=0
t "the new version's grace period waits" refused 5 undeletes early
BIN=$older t "the member is rolled back" restart_alone
t "it has the key" refused_text 0 held client key list demo --pin-file "$(pin demo)"
t "the member is upgraded again" restart_alone
t "the PO finalizes" po m1 cluster finalize
t "the version has risen" version_is "$newest no"
t "status no longer shows a hold" status_lacks m1 'is held'
t "finalizing can be repeated" po m1 cluster finalize
t "the new version's grace period applies" undeletes late
write_conf m2 2
BIN=$older t "a member of the previous version cannot join" refused_text 1 '"RELEASE"' begin_join m2 --json
e2e_finish
