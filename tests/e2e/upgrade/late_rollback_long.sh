#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rollbacks to the last release. Under a hold, the way back is open. Once the cluster version has risen, that release refuses
# the data of all three members and changes none of it.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
newest=$(command_version "$here")

every() { local m; for m in $(members); do "$@" "$m" || return; done; }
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

use_release "$LAST_RELEASE"
name=$(cat "$tree/VERSION")
head -c 20000 /dev/urandom >"$DIR/plain"
MEMBERS=3 step "$name starts three members" old "$tree/deploy/up.sh"
step "they reach its version" wait_ok 30 "the version" has_version "$(command_version "$tree")"
step "it encrypts" old encrypt_with before
application_begin
step "$name holds its version" old po m1 cluster hold
step "all members are upgraded under the hold" every replace
step "this build encrypts under the hold" encrypt_with held
step "all members return to $name" old every replace
t "$name decrypts what this build stored" old decrypts before held
step "$name ends the hold" old po m1 cluster finalize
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
e2e_finish
