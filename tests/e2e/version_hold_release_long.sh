#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows "Hold the cluster version" in docs/operations/upgrade.md from the real 0.6.0, first with one member and then with
# three: it holds, upgrades, works, replaces a member and returns to 0.6.0 with all data. With three members, an application
# of 0.6.0 stays logged in, and none of its calls may fail.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
use_release fb4f5ef4 # 0.6.0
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
MEMBERS=1 step "0.6.0 starts one member" old "$tree/deploy/up.sh"
step "0.6.0 gets an Auditor" old admin m1 auditor init --auditor-pin-file "$(pin po)"
step "0.6.0 creates a recovery key" old po m1 backup key 1 alice --out "$DIR/shares"
step "0.6.0 sets the hold" old po m1 account define-role cluster-version-hold status
step "0.6.0 gives that role to an account by mistake" old po m1 account create rita cluster-version-hold
step "the only member is upgraded" restart_alone
step "its version is held" version_stays "8 yes"
step "finalize names the mistake" refused_text 1 'an account has the reserved role' po m1 cluster finalize
step "the account gets another role" po m1 account role rita monitor
step "it stores data" write_data alone
t "allowing a reset of the PO waits for version 9" refused_text 1 '"RELEASE"' po m1 --json po allow-reset on
t "forbidding it stores nothing that 0.6.0 refuses" po m1 po allow-reset off
t "a listing says that uses are not kept yet" refused_text 0 'until its upgrade is final' user key list demo --keys
t "it shows the uses since the start" refused_text 0 '^last_used +20' user key show demo alone
step "the only member returns to 0.6.0" old restart_alone
t "0.6.0 has the data" old has_data alone
t "with 0.6.0's member, the last use is unknown" refused_text 0 '^alone .* unknown ' user key list demo --keys
step "0.6.0 removes the hold" old po m1 account delete-role cluster-version-hold

# -- three members --
join() { write_conf "m$1" "$1" && (begin_join "m$1") && wait_ok 60 "m$1" member_is "m$1" authorized; }
for i in 2 3; do step "m$i joins with 0.6.0" old join "$i"; done
step "three members vote" wait_ok 60 "three voters" voters m1 3
application_begin
step "m3 is upgraded" replace m3
step "m3 sets the hold, which the members of 0.6.0 store" po m3 cluster hold
t "finalize names a member of 0.6.0" refused_text 1 'nothing was changed, because member m[12] runs an older release' po m3 cluster finalize
for m in m2 m1; do step "$m is upgraded" replace "$m"; done
step "the version is held with the new release everywhere" version_stays "8 yes"
step "the leader restarts" replace "$(await_role leader)"
step "m4 joins with the new release" join 4
step "m3, which set the hold, is lost" stop_member m3
is_missed() { refused_text 1 'm3 does not answer: start it' admin m1 cluster finalize --dry-run; }
t "finalize names the lost member" wait_ok 30 "the loss" is_missed
step "m3 is deleted" po m1 member delete m3
mv "$DIR/m3" "$DIR/lost"
step "m4 votes" wait_ok 60 "three voters" votes m1 "m1 voter" "m2 voter" "m4 voter"
step "the version is still held" version_stays "8 yes"
step "the new release stores data" write_data held
step "the new release takes a backup" admin m1 backup create --out "$DIR/held.rkbackup"

for m in $(members); do step "$m returns to 0.6.0" old replace "$m"; done
t "the version is 8" old_version_is 8
for name in alone held; do t "0.6.0 has the data '$name'" old has_data "$name"; done
t "0.6.0 stores more" old write_data back
t "0.6.0 verifies the audit log" old admin m1 audit verify
t "0.6.0 verifies the backup" old admin m1 backup verify "$DIR/held.rkbackup" --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)"
t "no member had to repair anything" no_match 'repairing this member' "$DIR"/m*/log/*.log

# -- the second attempt --
for m in $(members); do
    step "$m stops" stop_member "$m"
    t "0.6.0 finds the files of $m consistent" "$released/ringkeep" check "$DIR/$m"
    step "$m is upgraded again" replace "$m"
done
t "the hold has outlasted the rollback" version_stays "8 yes"
t "a follower finalizes" po "$(await_role follower)" cluster finalize
t "all members have this build's version" wait_ok 10 "the version" version_is "$(command_version "$here") no"
application_end
t "a key from before the upgrade does not pass for never used" refused_text 0 '^last_used +(none since|unknown)' user key show demo alone
# While the application writes, the log may have records that are newer than any head.
t "0.6.0's command line finds every audit record covered by the heads" old admin m1 audit verify --check
for name in alone held back; do t "the finalized cluster has the data '$name'" has_data "$name"; done
t "all members have the same state" digests_agree
e2e_finish
