#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A search that begins just before its member notices a cut still moves to a current member within five seconds of the cut.
# One that reaches no other member waits for the end of a short cut.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
t "a cluster of three is up" up
clients_at m1 m3
worker writer "$(at m1)"
worker reader "$(at m3)"
cp -r "$DIR/at-m3" "$DIR/alone"
sed -i -e '/^member = /d' -e "s/^id = .*/&\ndiscovery = no\nmember = $(member_field m3 address)/" "$DIR/alone/ringkeep.conf"
worker alone "$DIR/alone/ringkeep.conf"

finds_in_time() {
    local began
    cut_off m3 && began=${EPOCHREALTIME/[.,]/} && ask writer make late && sleep 2.1 && says reader True find late &&
        ((${EPOCHREALTIME/[.,]/} - began < 5000000))
}
outlasts_cut() { # m3 is current for three seconds of the cut at most
    local timer code=0
    cut_off m3 || return
    (sleep 4.5 && reconnect) &
    timer=$!
    ask writer make meanwhile && says alone True find meanwhile || code=1
    wait "$timer" && return "$code"
}
if nft list ruleset >/dev/null 2>&1; then
    t "a member that is briefly cut off does not report a new key as missing" outlasts_cut
    t "the cluster is healthy again" wait_ok 30 "its status" admin m3 status --check
    t "another application finds that key too" says reader True find meanwhile
    t "a key that was created during the cut is found in time" finds_in_time
    t "m3 is reconnected" reconnect
else
    skip "a member that is cut off" "nft cannot drop packets here"
fi

is_removed() { ask writer find absent && echo "$answer" && [[ $answer == *FindObjectsInit*0x32* ]]; }
t "the keyring is deleted" erase_keyring demo
t "a search then reports CKR_DEVICE_REMOVED" is_removed
e2e_finish
