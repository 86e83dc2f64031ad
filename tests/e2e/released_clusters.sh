#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Opens two recorded clusters of three members: one of 0.5.0 whose stores lag behind their Raft logs, and one of 1.0.0 that is
# held at cluster version 9.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../lib/recorded.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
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

use_recording unapplied
t "unapplied: each store lags behind its log" every lags
t "unapplied: the members start" start_recorded
t "unapplied: the cluster version rises" version_rises
serves unapplied
ends_sound unapplied

use_recording held
t "held: the members start" start_recorded
t "held: the version stays" version_stays "9 yes"
serves held
t "held: the PO finalizes" po m1 cluster finalize
t "held: the cluster version rises" version_rises
serves finalized
ends_sound finalized
e2e_finish
