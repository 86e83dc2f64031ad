#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No member serves below the floor of the cluster version. A recorded cluster of 0.5.0, whose stores lag behind their Raft logs,
# rises by itself: whole, when its leader dies, without one member, and after a recovery. One of 1.0.0 that is held at 9 waits for root.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
is_sound() { "$BUILD/ringkeep" check "$1"; }
lags() { [ "$("$BUILD/ringkeep" check "$1" | grep -oP -m1 'applied\W+\K\d+')" -lt "$(<last-index)" ]; }
serves() { # WHEN; do not call inside t
    t "$1: every object is there" has_recorded_objects
    for age in early late; do t "$1: the $age keys give their recorded results" use_recorded_keys $age; done
    t "$1: all members have the same state" digests_agree
}
ends_sound() { # NAME; do not call inside t
    t "$1: an old key rotates, and encrypts" eval 'rotate_and_seal demo files-late files-late.4 && opens demo files-late files-late.4'
    t "$1: the members stop" every stop_member
    t "$1: their data is consistent" every is_sound
}

unseal() { admin "$1" cluster unseal --co-pin-file "$(pin co)"; }
start_sealed() { local m; for m; do start_member "$m" && wait_ok 60 "$m" member_is "$m" sealed || return; done; }
lose() { mv "$1" "lost-$1"; }
delete() { po "$1" member delete "$2"; }

use_recording unapplied
t "unapplied: each store lags behind its log" every lags
t "unapplied: the members start" start_recorded
t "unapplied: the cluster version rises" version_rises
serves unapplied
ends_sound unapplied

kill_leader() { # the first thing that a leader does is to propose the rise
    local m
    every start_member && m=$(await_role leader) && kill -KILL "$(daemon_pid "$m")" && every member_answers
}
member_answers() { wait_ok 60 "$1" member_is "$1" sealed; }
use_recording unapplied
t "killed: the first leader dies" kill_leader
t "killed: one member is unsealed, and unseals the others" eval 'unseal m1 && every is_authorized'
t "killed: the cluster version rises" version_rises
serves killed

use_recording unapplied
gone=$(<leader)
lose "$gone"
read -r first second < <(members | xargs)
t "lost: one member starts" start_sealed "$first"
t "lost: status says what it waits for" refused_text 0 'stays sealed until the cluster version has risen from 7 to 10' admin "$first" --json status
t "lost: it tells clients that it is sealed" wait_ok 30 "the client port" refused_text 7 sealed user key list demo
t "lost: it cannot be unsealed" refused_text 7 'once a majority of the members run' unseal "$first"
t "lost: with a majority, it can" eval "start_sealed $second && unseal $first && every is_authorized"
t "lost: the version stays at the floor" version_stays "10 no"
serves lost
t "lost: the former leader is deleted" delete "$first" "$gone"
t "lost: the cluster version rises" version_rises
ends_sound lost

recover() {
    local code
    code=$("$BUILD/ringkeep" cluster recover m1/ringkeepd.conf 2>&1 | grep -oE '\b[0-9a-f]{16}$' | tail -n 1)
    "$BUILD/ringkeep" cluster recover m1/ringkeepd.conf "$code" && start_sealed m1 && unseal m1
}
use_recording unapplied
lose m2 && lose m3
t "recovered: the survivor is recovered and unsealed" recover
serves recovered
t "recovered: the others are deleted" eval 'delete m1 m2 && delete m1 m3'
t "recovered: the cluster version rises" version_rises
ends_sound recovered

restart_sealed() { stop_member "$1" && start_sealed "$1"; }
use_release "$LAST_RELEASE"
use_recording held
step "held: the members of 1.0.0 start" old start_recorded
application_begin
t "held: m1 is upgraded" restart_sealed m1
t "held: the version stays" version_stays "9 yes"
t "held: no peer unseals m1" member_is m1 sealed
t "held: status --check fails, and names the command" refused_text 8 'held at 9.*ringkeep cluster finalize' admin m1 --json status --check
t "held: so does cluster unseal" refused_text 7 'held at 9.*ringkeep cluster finalize' unseal m1
t "held: m1 makes no other change" refused_text 7 'held at 9' po m1 affinity create east
t "held: the application is served by the others" keeps_working
t "held: m1 is rolled back" old replace m1
t "held: m1 is upgraded again" restart_sealed m1
t "held: a dry run says what finalizing does" refused_text 0 'rises from 9 to 10' admin m1 cluster finalize --dry-run
t "held: root finalizes on m1 without a password" admin m1 cluster finalize
t "held: a peer unseals m1" is_authorized m1
t "held: that is audited" wait_ok 20 "the record" refused_text 0 'cluster finalize' admin m1 audit search
t "held: from now on finalizing needs the password" refused_text 2 'po-pin-file' admin m1 cluster finalize
for m in m2 m3; do t "held: $m is upgraded" replace $m; done
t "held: the cluster version rises" version_rises
application_end
for age in early late; do t "held: the $age keys give their recorded results" use_recorded_keys $age; done

join_fourth() {
    local token
    mkdir m4 && sed -E 's/^name = m1/name = m4/; s/:599([2-5])$/:602\1/' m1/ringkeepd.conf >m4/ringkeepd.conf &&
        cp "$(pin so-m1)" "$(pin so-m4)" && start_member m4 && init_core m4 && token=$(old po m2 --json member invite | jq -r .token) &&
        admin m4 member join "$token" --non-voting --so-pin-file "$(pin so-m4)" --domain-pin-file "$(pin domain)"
}
# The leader, of release 1.0.0, would wait for the absent member.
use_recording held
lose m3
step "absent: two members of 1.0.0 start" old start_recorded
t "absent: m1 is upgraded" restart_sealed m1
t "absent: m2 leads" wait_ok 60 "m2 to lead" eval '[ "$(leader)" = m2 ]'
t "absent: a new member is told that it stays sealed" refused_text 7 'joined, but .*held at 9' join_fourth
t "absent: it has a tamper event" "$BUILD/ringkeep" tamper signal lid --dir "$DIR/m4"
t "absent: it refuses to finalize" wait_ok 30 "the core of m4" refused_text 7 'end the hold on another member' admin m4 cluster finalize --dry-run
t "absent: the new member is deleted" eval 'stop_member m4 && lose m4 && old delete m2 m4'
t "absent: root finalizes on m1" admin m1 cluster finalize
t "absent: a peer unseals m1" is_authorized m1
serves absent
e2e_finish
