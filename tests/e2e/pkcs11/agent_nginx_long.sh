#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# nginx signs through the agent, and no handshake fails while the agent and then a member are killed.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/agent.sh
. "$here/tests/lib/agent.sh"
export PATH=$BUILD:$PATH:/usr/sbin
t "three members are up" up
port=$((BASE + 80))
lines_of web --key tls --program nginx --owner www-data >nginx.lines
use_agent web
cat >nginx.conf <<END
$(sed -n '/^# Put/,/^# Add/p' nginx.lines)
user www-data; worker_processes 4; pid $DIR/nginx.pid; error_log $DIR/nginx.log; events {}
http { access_log off; $(printf "%s_temp_path $DIR/temp; " client_body proxy fastcgi uwsgi scgi)
server { listen 127.0.0.1:$port ssl reuseport; return 200 served;
$(sed -n '/^# Add/,$p' nginx.lines)
} }
END
t "the certificate is created" foreign bash -ec "$(sed '/^# Put/,$d' nginx.lines)"
start_agent web
t "nginx starts" foreign bash -ec "$(grep ^export nginx.lines); nginx -c $DIR/nginx.conf -e $DIR/nginx.log >>nginx.log 2>&1"

load() { # prints the exit code of curl for each handshake, until the file `enough` exists
    local urls=()
    for _ in {1..20}; do urls+=(-o /dev/null "https://web:$port"); done
    until [ -e enough ]; do
        curl -sS --noproxy '*' -m 60 --cacert web.pem --resolve "web:$port:127.0.0.1" --no-sessionid -H 'Connection: close' \
            --parallel --parallel-immediate --parallel-max 8 --no-progress-meter -w '%{exitcode}\n' "${urls[@]}"
    done
}
load >handshakes 2>&1 &
loader=$!
more_handshakes() {
    local wanted=$(($(wc -l <handshakes) + 100))
    has_enough() { [ "$(wc -l <handshakes)" -ge "$wanted" ]; }
    wait_ok 30 "100 handshakes" has_enough
}
# The case stands in for further workers, of which a test's machine cannot keep enough busy.
t "the agent is killed while it signs for nginx" agent_case web kill_while_carrying "$AGENT_PID"
wait "$AGENT_PID" 2>/dev/null
t "nginx goes on without it" more_handshakes
start_agent web
kill -HUP "$(cat nginx.pid)"
t "after a reload, a new agent signs while the leader is killed" \
    agent_case web kill_while_carrying "$(victim=$(daemon_pid "$(leader)") && expect_death KILL "$victim" && echo "$victim")"
t "nginx goes on" more_handshakes
touch enough
wait "$loader"
t "no handshake has failed" no_match -vx 0 handshakes
t "nginx has logged no error" no_match -E '\[(error|crit|alert|emerg)\]' nginx.log
is_gone() { ! ps -o stat= -p "$1" | grep -v Z; }
master=$(cat nginx.pid) && kill "$master"
t "nginx stops" wait_ok 30 "its exit" is_gone "$master"
stop_agent
e2e_finish
