# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Races a key's destruction against its use on each of three members, for strict_keyrings.sh and strict_lease.sh.
# Requires `clients_at m1 m2 m3`.
RACES=${RACES:-100}
races() { # races COUNT: one client destroys keys at the leader, while one per member uses them
    local m first users=()
    first=$(at "$(await_role leader)")
    for m in m1 m2 m3; do users+=("$(at "$m")"); done
    "$BUILD/tests/standalone/strict_races" demo "$(pin demo)" "$1" "$first" "${users[@]}" >"$DIR/races"
}
none_stale() { grep '^stale 0 races' "$DIR/races"; }
most_refused() { awk '{ exit !($6 * 2 > $4 * 3) }' "$DIR/races"; }
stop_leaders() { # stop_leaders SECONDS: repeatedly pauses the leader that long, while $DIR/racing exists
    local pid
    while [ -e "$DIR/racing" ]; do
        sleep 0.3
        pid=$(daemon_pid "$(await_role leader)") && kill -STOP "$pid" && sleep "$1" && kill -CONT "$pid"
        sleep 2
    done
}
races_under_stops() { # races_under_stops SECONDS
    local stopper code
    touch "$DIR/racing"
    stop_leaders "$1" &
    stopper=$!
    races "$RACES"
    code=$?
    rm "$DIR/racing"
    wait "$stopper"
    return "$code"
}
