#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Blocked ports, pauses and copies in a cluster where m1 is upgraded and the others run the last release.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
can_block || { skip "blocked ports" "it needs nft and a network namespace"; e2e_finish; }
old=$(release_build "$LAST_RELEASE" programs)/build/dev || exit 1
all=(m1 m2 m3)
export BIN=$BUILD
as_old() { BIN=$old BUILD=$old "$@"; }
blames_no_port() { status_lacks m1 'its (peer|transfer) port|acknowledges no'; }
pause() { # pause MEMBER COMMAND...: runs the command while the member's daemon is stopped
    local pid code=0
    pid=$(daemon_pid "$1") && kill -STOP "$pid" || return
    "${@:2}" || code=$?
    kill -CONT "$pid" && return "$code"
}
kept_out() { member_is m4 sealed && listed_at m2 m3 m3; }
t "three members of the last release are up" as_old up
t "m1 stops for its upgrade" stop_member m1
start_member m1
t "all are healthy" become_healthy "${all[@]}"
t "no port is blamed in a working network" throughout 12 blames_no_port
t "the probes leave no trace in the old members' logs" no_match -E 'transfer to|security.*transfer' "$DIR"/m[23]/log/ringkeepd.log
t "a paused peer is not taken for a blocked port" pause m2 throughout 12 blames_no_port
t "a resumed peer is not taken for a blocked port" throughout 4 blames_no_port
t "the observer is paused" pause m1 sleep 12
t "it blames nobody afterward" throughout 4 blames_no_port

for deaf in m3 m1; do
    t "all are healthy before $deaf is cut off" become_healthy "${all[@]}"
    t "the peer port of $deaf is blocked" block "$(peer_port $deaf)"
    t "m1 names both paths to $deaf" come_to_report "$deaf cannot be reached at its peer port .* from m., m.$" m1
    t "m1 promises no tolerance without $deaf" status_lacks m1 '^tolerance +1'
    t "the old command line fails the check everywhere without $deaf" as_old come_to_report problem "${all[@]}"
    t "the port of $deaf is opened" unblock
done

t "all are healthy before the copy" become_healthy "${all[@]}"
t "m3 is copied" as_old copy_member m3 m4
t "m3 is back" become_healthy "${all[@]}"
start_member m4
t "an upgraded copy finds its old original" come_to_report 'm3 is a duplicate' m4
t "the old members neither list nor unseal it" throughout 5 kept_out
t "the original stops for good" stop_member m3
t "the copy takes its place" wait_ok 60 "the move" listed_at m2 m3 m4
t "the copy is unsealed" wait_ok 30 "the SMK" member_is m4 authorized
e2e_finish
