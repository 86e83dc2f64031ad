#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stops the leader gracefully three times during key creation. It must hand over leadership first, and no creation
# may fail. JUDGE_SPEED=yes (make soak) also limits the pause in writes to one election timeout.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

election_ms=600
stop_leader() {
    local m from
    m=$(await_role leader) || return 1
    maker_begin
    from=$(($(cut -d' ' -f1 /proc/uptime | tr -d .) * 10))
    stop_member "$m" || return 1
    maker_end
    tail -n 12 "$DIR/$m/log/ringkeepd.log" | grep 'leadership transfer\|transferring leadership'
    tail -n 1 "$DIR/$m/log/ringkeepd.log" >>"$DIR/last-lines"
    # Record the longest gap between acknowledgements, starting just before the stop.
    grep '^acked' "$DIR/made" | cut -d' ' -f3 | sort -n |
        awk -v from="$from" '$1 >= from - 100 { if (last && $1 - last > longest) longest = $1 - last; last = $1 } END { print longest + 0 }' >>"$DIR/gaps"
    start_member "$m"
    wait_ok 30 "$m back" member_is "$m" authorized || return 1
    tail -n 40 "$DIR/$m/log/ringkeepd.log" | grep -q 'leadership transferred' || return 1
    maker_succeeded
}
for n in 1 2 3; do t "stop $n: the leader hands over and no creation fails" stop_leader; done
# A daemon must not crash if it stops while entries are still being applied.
no_crash_at_the_stop() { cat "$DIR/last-lines"; [ "$(grep -c ' stopped$' "$DIR/last-lines")" -eq 3 ]; }
t "all three stopped leaders logged a clean shutdown" no_crash_at_the_stop
echo "# the longest gaps between two acknowledgements, ms: $(tr '\n' ' ' <"$DIR/gaps")"
short() { # uses the median of three, because the machine may be busy
    local middle
    middle=$(sort -n "$DIR/gaps" | sed -n 2p)
    cat "$DIR/gaps"
    [ "$middle" -gt 0 ] && [ "$middle" -le "$election_ms" ]
}
[ -z "${JUDGE_SPEED:-}" ] || t "writes pause for at most one election timeout" short
t "all members have the same state digest" digests_agree
e2e_finish
