#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests a rolling upgrade from the last release, which is built from the Git history. Both releases work in one cluster, and
# no key creation fails. The cluster version rises only when the last member is upgraded. The old release then refuses the
# store and says what to do, instead of restarting in a loop.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
use_release "$LAST_RELEASE"
MEMBERS=3 step "a cluster of three is up" old "$tree/deploy/up.sh"
step "three members vote" wait_ok 30 "the voters" voters m1 3

version_is() { [ "$(member_field "$1" cluster_version)" = "$2" ]; }
all_have() { version_is m1 "$1" && version_is m2 "$1" && version_is m3 "$1"; }
newest=$(command_version "$here") was=$(command_version "$tree")
t "the cluster has version $was" wait_ok 60 "version $was" all_have "$was"

maker_begin
t "keys are made" maker_has 10
update() {
    stop_member "$1" && start_member "$1" && wait_ok 60 "$1 back" member_is "$1" authorized
}
held_back() { admin m1 status --verbose | grep -F "stays at version $was until these members have the new release" | grep -E "$1"; }
t "m2 is updated" update m2
t "status names the members that still run the old release" wait_ok 30 "m1 and m3" held_back ": (m1, m3|m3, m1)"
t "m3 is updated" update m3
t "status names m1 as the last member on the old release" wait_ok 30 "m1" held_back ": m1"
t "the cluster version is unchanged while one old member remains" all_have "$was"
t "m1 is updated" update m1
t "the cluster version rises automatically" wait_ok 60 "version $newest" all_have "$newest"
quiet() { prints_no "stays at version" admin m1 status --verbose; }
t "status no longer reports members on the old release" quiet
t "key generation continues after the upgrade" maker_more 10
maker_end
t "no key creation failed during the upgrade" maker_succeeded
indexed() { is "$(admin m1 --json keyring list | json 'd["rows"][0]["unindexed"]')" 0; }
t "keys from before and during the update get into the search index" repeat_until 60 "the index" indexed client key list demo --pin-file "$(pin demo)"
t "digests agree" digests_agree

# -- the old release ------------------------------------------------------------------------
t "m3 stops" stop_member m3
old start_member m3
refuses() { grep -hE "install a newer release here|update this member's packages" "$DIR/m3/log/ringkeepd.log"; }
t "the old release refuses the upgraded store and asks for an update" wait_ok 30 "a sentence" refuses
left_down() { sleep 3; ! daemon_pid m3 && [ "$(refuses | wc -l)" -eq 1 ]; }
t "the old release's daemon is not restarted in a loop" left_down
t "the old release's launcher stops" stop_member m3
start_member m3
t "m3 serves again with the new release" wait_ok 60 "m3" member_is m3 authorized
e2e_finish
