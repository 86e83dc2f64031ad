# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of `ringkeep agent`. Source it after e2e.sh.
# shellcheck source=tests/lib/app.sh
. "${here:?}/tests/lib/app.sh"
[ "$(id -u)" -eq 0 ] || { skip "the agent" "this needs root, to change users"; e2e_finish; }
export WORKERS=1
chmod 755 "$DIR"
# The command line at m1, as a program that a case can run.
# shellcheck disable=SC2034
at_m1=("$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores")
as_officer() { "$BUILD/ringkeep" --config "$1/officer.conf" --pin-file "$1.officer.pin" "${@:2}"; } # as_officer APPLICATION COMMAND...
use_agent() { sed -i '/^\[client\]/a agent = yes' "$1/ringkeep.conf"; }
new_application() { # new_application NAME [OPTION...]: it belongs to www-data, and has the keys tls and aes
    add "$1" --key tls --owner www-data "${@:2}" && use_agent "$1" &&
        sed 's/^role *=.*/role = krco/' "$1/ringkeep.conf" >"$1/officer.conf" && as_officer "$1" key create "$1" --type aes:256 --label aes
}
start_agent() { # start_agent APPLICATION; do not call inside t
    : >agent.log
    "$BUILD/ringkeep" agent --config "$1/ringkeep.conf" >>agent.log 2>&1 </dev/null &
    export AGENT_PID=$!
    t "the agent of $1 starts" wait_ok 20 "the agent" grep -q 'the agent listens' agent.log
}
stop_agent() { # do not call inside t
    kill "$AGENT_PID"
    wait "$AGENT_PID"
    t "the agent ends well" is "$? $(tail -n 1 agent.log | tr -d 0-9)" "0 calls carried: "
    AGENT_PID=
}
trap 'code=$?; [ -z "${AGENT_PID:-}" ] || kill -KILL "$AGENT_PID"; (exit "$code"); e2e_end' EXIT
agent_case() { foreign python3 -B "$here/tests/lib/agent_cases.py" "$MODULE" "$@"; } # agent_case APPLICATION CASE [ARGUMENT...]
