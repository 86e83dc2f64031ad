#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows "Hold the cluster version" in docs/operations/upgrade.md from the last release, first with one member and then with
# three: it holds, upgrades, works, replaces a member and returns to that release with all data. With three members, an
# application of that release stays logged in, and none of its calls may fail.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
use_release "$LAST_RELEASE"
last=$(cat "$tree/VERSION") was=$(command_version "$tree")
old_version_is() { local m; for m in $(members); do is "$(old member_field "$m" cluster_version)" "$1" || return; done; }

head -c 20000 /dev/urandom >"$DIR/plain"
write_data() { # write_data NAME: stores one of each common kind of data
    user key create demo "$1" && user key rotate demo "$1" && user encrypt demo "$1" --in "$DIR/plain" --out "$DIR/$1.sealed" &&
        user key create demo --type rsa:2048 --label "rsa-$1" && sign_with "$1" "$DIR/$1.sig" &&
        make_key "gone-$1" && user key destroy demo "gone-$1" &&
        admin m1 keyring create "$1" --co-pin-file "$(pin co)" --password-pin-file "$(pin po)" &&
        po m1 client register "$1" --out "$DIR/client-$1" && po m1 keyring assign demo "$1" && po m1 account create "$1" monitor
}
sign_with() { rm -f "$2" && user sign demo "rsa-$1" --mechanism SHA256_RSA_PKCS --in "$DIR/plain" --out "$2"; }
has_data() {
    cmp "$DIR/plain" <(user decrypt demo "$1" --in "$DIR/$1.sealed") && sign_with "$1" "$DIR/again" && cmp "$DIR/again" "$DIR/$1.sig" &&
        prints_no "gone-$1" "$BUILD/ringkeep" --config "$DIR/client-$1/ringkeep.conf" key list demo --pin-file "$(pin demo)" &&
        admin m1 keyring list | grep -w "$1" && admin m1 account list | grep -w "$1"
}

# -- one member --
MEMBERS=1 step "$last starts one member" old "$tree/deploy/up.sh"
step "it has the version of $last" wait_ok 30 "the version" old_version_is "$was"
step "$last gets an Auditor" old admin m1 auditor init --auditor-pin-file "$(pin po)"
step "$last creates a recovery key" old po m1 backup key 1 alice --out "$DIR/shares"
step "$last sets the hold" old po m1 cluster hold
step "the only member is upgraded" restart_alone
step "its version is held" version_stays "$was yes"
step "it stores data" write_data alone
step "the only member returns to $last" old restart_alone
t "$last has the data" old has_data alone
step "$last removes the hold" old po m1 cluster finalize

# -- three members --
join() { write_conf "m$1" "$1" && (begin_join "m$1") && wait_ok 60 "m$1" member_is "m$1" authorized; }
for i in 2 3; do step "m$i joins with $last" old join "$i"; done
step "three members vote" wait_ok 60 "three voters" voters m1 3
application_begin
step "m3 is upgraded" replace m3
step "m3 sets the hold, which the members of $last store" po m3 cluster hold
t "finalize names a member of $last" refused_text 1 'nothing was changed, because member m[12] runs an older release' po m3 cluster finalize
for m in m2 m1; do step "$m is upgraded" replace "$m"; done
step "the version is held with the new release everywhere" version_stays "$was yes"
step "the leader restarts" replace "$(await_role leader)"
step "m4 joins with the new release" join 4
step "m3, which set the hold, is lost" stop_member m3
is_missed() { refused_text 1 'm3 does not answer: start it' admin m1 cluster finalize --dry-run; }
t "finalize names the lost member" wait_ok 30 "the loss" is_missed
step "m3 is deleted" po m1 member delete m3
mv "$DIR/m3" "$DIR/lost"
step "m4 votes" wait_ok 60 "three voters" votes m1 "m1 voter" "m2 voter" "m4 voter"
step "the version is still held" version_stays "$was yes"
step "the new release stores data" write_data held
step "the new release takes a backup" admin m1 backup create --out "$DIR/held.rkbackup"

for m in $(members); do step "$m returns to $last" old replace "$m"; done
t "the version is $was" old_version_is "$was"
for name in alone held; do t "$last has the data '$name'" old has_data "$name"; done
t "$last stores more" old write_data back
t "$last verifies the audit log" old admin m1 audit verify
t "$last verifies the backup" old admin m1 backup verify "$DIR/held.rkbackup" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)"
t "no member had to repair anything" no_match 'repairing this member' "$DIR"/m*/log/*.log

# -- the second attempt --
for m in $(members); do
    step "$m stops" stop_member "$m"
    t "$last finds the files of $m consistent" "$released/ringkeep" check "$DIR/$m"
    step "$m is upgraded again" replace "$m"
done
t "the hold has outlasted the rollback" version_stays "$was yes"
t "a follower finalizes" po "$(await_role follower)" cluster finalize
t "all members have this build's version" wait_ok 10 "the version" version_is "$(command_version "$here") no"
application_end
# While the application writes, the log may have records that are newer than any head.
t "$last's command line finds every audit record covered by the heads" old admin m1 audit verify --check
for name in alone held back; do t "the finalized cluster has the data '$name'" has_data "$name"; done
t "all members have the same state" digests_agree
e2e_finish
