#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every member reports a blocked port, and counts only the voters that acknowledge writes.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
can_block || { skip "blocked ports" "it needs nft and a network namespace"; e2e_finish; }
all=(m1 m2 m3)
t "three members are up" up
t "all are healthy" become_healthy "${all[@]}"
deaf=$(await_role follower) lead=$(await_role leader)
other=$(members | grep -vx -e "$deaf" -e "$lead" | head -n 1)

t "a follower's firewall drops peer traffic" block "$(peer_port "$deaf")"
t "every member names the port and the direction" come_to_report \
    "$deaf cannot be reached at its peer port 127.0.0.1:$(peer_port "$deaf") from m., m.$" "${all[@]}"
t "no member promises to survive a failure" come_to_report 'DEGRADED, .*; one more failure stops writes' "${all[@]}"
t "no member counts it as serving" come_to_report '2 of 3 members serve' "${all[@]}"
t "its row agrees" come_to_report "^$deaf .* not serving .* may be stale" "${all[@]}"
t "the working direction is not blamed" status_lacks "$deaf" ":$(peer_port "$lead") from"
t "a member that the majority needs is not removed" refused_text 1 'would have no majority' \
    admin "$lead" member remove "$other" --po-pin-file "$(pin po)"
t "the port is opened" unblock
t "all are healthy again" become_healthy "${all[@]}"

t "a transfer port is blocked" block "$(transfer_port m2)"
t "every member names it" come_to_report "m2 cannot be reached at its transfer port 127.0.0.1:$(transfer_port m2) from m., m.$" "${all[@]}"
t "writes still survive a failure" reports 'writes survive 1 failure' "${all[@]}"
t "a firewall drops only new peer connections" block "$(peer_port m3)" 'tcp flags == syn'
t "every member names that port" come_to_report "m3 accepts no new connections at its peer port .* from m., m.$" "${all[@]}"
t "an election might now fail" reports 'one more failure stops writes' "${all[@]}"
t "both ports are opened" unblock
t "all are healthy at last" become_healthy "${all[@]}"
address=$(admin m2 --json status | json "[r['address'] for r in d['rows'] if r['name'] == 'm2'][0]")
t "a client port is blocked" block "${address##*:}"
t "client doctor warns of it" refused_text 0 "^warn .*$address" client client doctor
t "the client port is opened" unblock
t "the leader stops" stop_member "$(await_role leader)"
t "a write succeeds, as promised" make_key after
e2e_finish
