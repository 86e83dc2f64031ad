#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Applications get the same results with `ringkeep agent` as without it, whatever happens to the agent or to other processes.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/agent.sh
. "$here/tests/lib/agent.sh"
t "three members are up" up
t "an application is added" new_application web
with_recorded_key() {
    as_officer web key create web --type ec:P-256 --label recorded && as_officer web key config web recorded --record-signatures on
}
t "it has a key whose signatures are recorded" with_recorded_key
t "calls work without an agent" agent_case web absent

agent() { timeout 20 "$BUILD/ringkeep" agent --config "$1/ringkeep.conf"; }
t "the agent needs its line" refused_text 2 "no process would use the agent" agent client
deep=$(printf 'd%.0s' {1..100})
cp -a web "$deep"
t "the agent refuses a long path" refused_text 2 "too long a path for the agent's socket" agent "$deep"
as_nobody() {
    cp -a web open && chmod -R a+rX open && cp "$BUILD/ringkeep" ringkeep &&
        setpriv --reuid nobody timeout 20 ./ringkeep agent --config open/ringkeep.conf
}
t "the agent refuses another user" refused_text 2 "run the agent as root, or as the owner" as_nobody
touch web/agent.sock
t "the agent keeps a file that is not a socket" refused_text 6 "agent.sock is not a socket" agent web
rm web/agent.sock

# The directory is in root's group, as after `chown -R www-data`, and has a socket that root has left.
cp -a web handed && chgrp -R root handed
python3 -c 'import socket; socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET).bind("handed/agent.sock")'
trap '' HUP # as nohup does
start_agent handed
trap - HUP
t "the agent leaves root's group" is "$(ps -o group= -p "$AGENT_PID")" www-data
kill -HUP "$AGENT_PID"
t "it outlives a hangup under nohup" refused_text 6 "another agent listens" agent handed
stop_agent
together() {
    local pids=()
    : >together.log
    for _ in {1..6}; do
        "$BUILD/ringkeep" agent --config web/ringkeep.conf >/dev/null 2>>together.log &
        pids+=($!)
    done
    all_spoke() { [ "$(wc -l <together.log)" -ge 6 ]; }
    wait_ok 20 "six messages" all_spoke >&2
    kill -TERM "${pids[@]}" 2>/dev/null
    wait "${pids[@]}"
    is "$(grep -c 'the agent listens' together.log) $(grep -c 'another agent listens' together.log)" "1 5"
}
t "of six agents that start together, one listens and five name it" together

start_agent web
t "the agent runs as the directory's owner" is "$(ps -o user= -p "$AGENT_PID") $(stat -c '%U %a' web/agent.sock)" "www-data www-data 600"
t "a second agent is refused" refused_text 6 "another agent listens" agent web
t "other calls go direct" agent_case web exclusions
t "four processes go direct" agent_case web few
t "sixteen processes are carried, while some stop and some are killed" agent_case web many
t "a process can use its new key at once" agent_case web own_writes
t "no call fails while the agent hangs, and it serves again afterward" agent_case web hung
t "the client's key is replaced" rotate web --new-key --owner www-data
t "the running agent serves the new key" agent_case web operations
t "no call fails when the agent is killed" agent_case web killed
wait "$AGENT_PID" 2>/dev/null
t "calls work beside its socket" agent_case web absent

start_agent web
t "a new agent serves" agent_case web operations
rm web/agent.sock
t "the agent ends without its socket" wait_ok 10 "its message" grep -q "was removed or replaced; start it again" agent.log
wait "$AGENT_PID"

t "an application with a strict keyring is added" new_application strict --policy strict=2
t "it has a second key" as_officer strict key create strict --type aes:256 --label doomed
start_agent strict
officer=("$BUILD/ringkeep" --config strict/officer.conf --pin-file strict.officer.pin)
t "a destroyed key stops working at once" agent_case strict refuses_at_once doomed "${officer[@]}" key destroy strict doomed
echo another-password-1 >next.pin
chmod 600 next.pin
t "a password change ends a process's access at once" agent_case strict refuses_at_once aes "$BUILD/ringkeep" \
    --config strict/ringkeep.conf keyring password strict --end-sessions --pin-file strict/pin --new-pin-file next.pin
cat next.pin >strict/pin
t "a revocation ends a process's access at once" agent_case strict refuses_at_once aes "${at_m1[@]}" client revoke strict "${po[@]}"
stop_agent
t "it has removed its socket" test ! -e strict/agent.sock
e2e_finish
