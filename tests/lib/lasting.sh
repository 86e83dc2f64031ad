# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Drives several tests/standalone/lasting_client at once; source after e2e.sh.
declare -A lasting_to=() lasting_from=() lasting_pid=()
lasting_begin() { # NAME CONF [LABEL]; do not call inside t
    local to from
    mkfifo "$DIR/$1.to" "$DIR/$1.from"
    RINGKEEP_CONF=$2 "$BUILD/tests/standalone/lasting_client" "${3:-demo}" "$(pin demo)" <"$DIR/$1.to" >"$DIR/$1.from" 2>&1 &
    lasting_pid[$1]=$!
    exec {to}<>"$DIR/$1.to" {from}<"$DIR/$1.from"
    lasting_to[$1]=$to lasting_from[$1]=$from
}
lasting_end() { # ends all of them; do not call inside t
    kill "${lasting_pid[@]}" 2>/dev/null
    wait "${lasting_pid[@]}" 2>/dev/null
    lasting_to=() lasting_from=() lasting_pid=()
}
in_clients() { # STEP [NAME...]: by default in all of them
    local name answer code=0 names=("${@:2}")
    [ $# -gt 1 ] || names=("${!lasting_to[@]}")
    for name in "${names[@]}"; do echo "$1" >&"${lasting_to[$name]}"; done
    for name in "${names[@]}"; do
        read -r -t 120 answer <&"${lasting_from[$name]}" && [ "$answer" = ok ] && continue
        echo "$name: ${answer:-no answer}"
        code=1
    done
    return "$code"
}
# through_rollovers COMMAND...: the command makes one rollover. Three of them end an idle key, as twelve hours do, and
# the fourth waits until every worker has learned that.
through_rollovers() {
    local n
    t "session keys of each origin are made" in_clients make_session_keys
    for n in 1 2 3 4; do
        t "rollover $n ends" "$@"
        t "each session key gives the same result after it" in_clients use_session_keys
    done
}
