# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Keeps three long-running applications busy while the leader is killed and restarted every five seconds: nginx under
# TLS handshake load, a Go signer that also creates and destroys keys, and an ssh-agent that repeatedly tests its
# key. Used by run.sh.
KILLS_SECONDS=${KILLS_SECONDS:-40}
kills_end() {
    local pid
    for pid in "${kills_pids[@]}"; do kill "$pid" 2>/dev/null; done
    for pid in "${kills_pids[@]}"; do wait "$pid" 2>/dev/null; done
}
# kills_program NAME PORT: starts NAME.sh of tests/clients/kills in the background, with its own keyring.
kills_program() {
    (
        WORK=$DIR/ringkeep/kills-$1/work PORT=$2
        mkdir -p "$WORK"
        chmod 755 "$DIR/ringkeep" "$DIR/ringkeep/kills-$1" "$WORK"
        export WORK PORT KILLS_SECONDS
        ringkeep_token "kills-$1" || exit 1
        exec timeout -k 10 $((KILLS_SECONDS + 600)) "$HERE/kills/$1.sh" "$DIR/kills-$1.ready" </dev/null
    ) >"$DIR/kills-$1.log" 2>&1 &
    kills_pids+=($!)
}
kills_ready() { [ -e "$DIR/kills-$1.ready" ]; }
# Kills the leader's daemon every five seconds while process $1 runs. Waits for each killed member to return first, so
# that a majority is always up.
kills_killing() {
    local m pid next=$SECONDS
    kills_count=0
    while kill -0 "$1" 2>/dev/null; do
        if m=$(leader) && pid=$(daemon_pid "$m") && kill -KILL "$pid"; then
            kills_count=$((kills_count + 1))
            wait_ok 120 "$m back" kills_back "$m" "$pid" || echo "not ok       kills: $m comes back"
        fi
        next=$((next + 5))
        [ "$next" -le "$SECONDS" ] || sleep $((next - SECONDS))
    done
}
kills_back() { # MEMBER OLD_PID: succeeds once the restarted daemon is authorized
    local now
    now=$(daemon_pid "$1") && [ "$now" != "$2" ] && member_is "$1" authorized
}
kills() {
    local name programs=(nginx signer agent) port=32600 code i
    kills_pids=()
    for name in "${programs[@]}"; do
        kills_program "$name" "$port"
        port=$((port + 10))
    done
    for name in "${programs[@]}"; do wait_ok 300 "$name" kills_ready "$name" || echo "not ok kills: $name begins"; done
    touch "$DIR/kills.go"
    kills_killing "${kills_pids[0]}"
    i=0
    for name in "${programs[@]}"; do
        wait "${kills_pids[$i]}"
        code=$?
        tail -n 3 "$DIR/kills-$name.log" | sed "s/^/    $name: /"
        [ "$code" -eq 0 ] && echo "ok           kills: $name, no error" || { tail -n 20 "$DIR/kills-$name.log"; echo "not ok       kills: $name, no error"; }
        i=$((i + 1))
    done
    echo "    the leader was killed $kills_count times in about $KILLS_SECONDS s"
    [ "$kills_count" -ge 3 ] && echo "ok           kills: at least three leaders were killed" || echo "not ok       kills: at least three leaders were killed"
    kills_end
}
