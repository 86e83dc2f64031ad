#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rollbacks with the real releases 0.6.0 and 0.7.0. Under a hold, the way back is open. Once the cluster version has risen,
# the old release refuses the data of all three members and changes none of it. Finally 0.6.0 sets the stores of 0.7.0
# aside, and this build names the cause and puts them back on request.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/put_back.sh
. "$here/tests/lib/put_back.sh"
newest=$(command_version "$here")

every() { local m; for m in $(members); do "$@" "$m" || return; done; }
start_cluster() { # COMMIT
    "$here/deploy/down.sh" >/dev/null && find "$DIR" -mindepth 1 -delete && head -c 20000 /dev/urandom >"$DIR/plain"
    use_release "$1"
    MEMBERS=3 step "$(cat "$tree/VERSION") starts three members" old "$tree/deploy/up.sh"
    step "they reach its version" wait_ok 30 "the version" has_version "$(command_version "$tree")"
    step "it encrypts" old encrypt_with before
}
has_version() { local m; for m in $(members); do is "$(member_field "$m" cluster_version)" "$1" || return; done; }
encrypt_with() { user key create demo "$1" && user encrypt demo "$1" --in "$DIR/plain" --out "$DIR/$1.sealed"; }
decrypts() { local name; for name; do cmp "$DIR/plain" <(user decrypt demo "$name" --in "$DIR/$name.sealed") || return; done; }
objects() { user key list demo --linearizable | sort; }
data_of() { (cd "$DIR/$1" && find store raft tls -type f ! -name lock.mdb -exec sha256sum {} + | sort); }
is_refused_by_old() { # MEMBER
    local before
    stop_member "$1" && before=$(data_of "$1") && : >"$DIR/$1/log/ringkeepd.log" && old start_member "$1" &&
        wait_ok 30 "the refusal" grep 'install a newer release here' "$DIR/$1/log/ringkeepd.log" && wait_ok 20 "its end" no_daemon "$1" &&
        stop_member "$1" && refused_text 1 'install a newer release' "$released/ringkeep" check "$DIR/$1" && is "$(data_of "$1")" "$before"
}
has_no_repairs() { is "$(member_field "$1" repairs)" 0; }

late_rollback() { # COMMIT
    start_cluster "$1"
    local name m stored
    name=$(cat "$tree/VERSION")
    application_begin
    if [ "$name" != 0.6.0 ]; then # version_hold_release_long.sh has the way back to 0.6.0
        step "$name holds its version" old po m1 cluster hold
        step "all members are upgraded under the hold" every replace
        step "this build encrypts under the hold" encrypt_with held
        step "all members return to $name" old every replace
        t "$name decrypts what this build stored" old decrypts before held
        step "$name ends the hold" old po m1 cluster finalize
    fi
    step "all members are upgraded from $name without a hold" every replace
    step "the cluster version rises" wait_ok 60 "the version" has_version "$newest"
    application_end
    step "this build encrypts" encrypt_with after
    stored=$(objects)
    for m in $(members); do t "$name refuses the data of $m, and leaves it as it is" is_refused_by_old "$m"; done
    every start_member
    step "all members serve again with this build" all_serve
    t "every object is there" is "$(objects)" "$stored"
    t "the keys from before and after the upgrade decrypt" decrypts before after
    t "no member has repaired anything" every has_no_repairs
    t "all members have the same state" digests_agree
}
late_rollback fb4f5ef4
late_rollback 3ff1b526

# -- 0.6.0 on the data of 0.7.0, whose format number does not keep it away --
start_cluster 3ff1b526
stored=$(objects)
use_release fb4f5ef4
is_set_aside_by_old() { stop_member "$1" && old start_member "$1" && wait_ok 30 "the old release" test -d "$DIR/$1/store/damaged.1"; }
step "0.6.0 sets aside the store of each member" every is_set_aside_by_old
step "the members stop" every stop_member
t "check names the cause and the steps" every check_names_cause
every start_member
t "status names them too, and blames no disk" every status_names_cause
step "the operator follows the steps on each member" every put_back
step "all members serve again" all_serve
t "every object is there" is "$(objects)" "$stored"
t "the key decrypts" decrypts before
t "the upgrade completes" wait_ok 60 "the version" has_version "$newest"
t "status still blames no disk" every blames_no_disk
t "nothing is left over" wait_ok 10 "the cleanup" has_no_leftovers
t "all members have the same state" digests_agree
e2e_finish
