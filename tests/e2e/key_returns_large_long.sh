#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A disabled key that exceeds one transaction never works while it returns, also with older members and clients.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/key_arrivals.sh
. "$here/tests/lib/key_arrivals.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
cd "$DIR" && umask 077 || exit
t "0.7.0 is built" release_build 3ff1b526 programs
t "0.6.0 is built" release_build fb4f5ef4 programs
seven=$(release_tree 3ff1b526)/build/dev six=$(release_tree fb4f5ef4)/build/dev
by() { # BUILD WAY: that release's command line runs, and is stopped before every 100th write
    # shellcheck disable=SC2086 # it is a list of arguments
    BUILD=$1 start_stoppable 2 ${arrival[$2]}
    step $! 100 usable_are 0 && has_objects 600
}
BUILD=$seven BIN=$seven t "a cluster of 0.7.0 is up" returns_up 9
t "commands can be interrupted" build_stopper
t "a key with 300 versions is copied while it is enabled" large_key
t "its HMAC secrets work" usable_are 300

t "member of 0.7.0: the key is disabled and destroyed" lose_disabled
t "member of 0.7.0: no version works during an archive's restore" arrives_disabled archive 100
t "member of 0.7.0: versions are trimmed" lose_trimmed 300
t "member of 0.7.0: none works during their undeletion" arrives_disabled versions 100

t "the member is upgraded" restart_alone
for way in archive clone; do
    t "$way: the key is disabled and destroyed" lose_disabled
    t "$way: no version works at any stop" arrives_disabled $way 7
    t "$way: the key is whole" has_objects 600
done
t "versions are trimmed" lose_trimmed 300
t "none works during their undeletion" arrives_disabled versions 100

for old in "0.7.0 $seven" "0.6.0 $six"; do
    t "client of ${old%% *}: the key is disabled and destroyed" lose_disabled
    t "client of ${old%% *}: no version works during an archive's restore" by "${old#* }" archive
    t "client of ${old%% *}: versions are trimmed" lose_trimmed 300
    t "client of ${old%% *}: none works during their undeletion" by "${old#* }" versions
done
e2e_finish
