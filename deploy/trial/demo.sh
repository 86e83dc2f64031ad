#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make demo`: creates a CA and a server certificate on the running cluster, with the openssl command and its PKCS#11
# provider or engine. Four `openssl s_server` processes then serve TLS with a key in the keyring, while the leader
# is killed with SIGKILL and recovers. SECONDS_OF_LOAD (30): the duration of the load.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
LOAD=${SECONDS_OF_LOAD:-30}
[ -e "$DIR/client/ringkeep.conf" ] || fail "no cluster in $DIR: run make up first"
for m in $(members); do member_pid "$m" >/dev/null || fail "$m is not running: run make up first"; done
# shellcheck source=deploy/trial/demo_steps.sh
. "$repo/deploy/trial/demo_steps.sh"

make_certificates
echo "5. $LOAD s of TLS handshakes at four openssl s_server; the leader is killed in between"
start_servers
start_load "$LOAD"
sleep $((LOAD / 3))
wait_for 20 "a leader" leader
victim=$(leader) || fail "no leader"
pid=$(daemon_pid "$victim")
now "killing the leader $victim (pid $pid) with SIGKILL"
echo "expected $pid KILL" >"$work/expected"
kill -KILL "$pid"
came_back() { new=$(daemon_pid "$victim") && [ "$new" != "$pid" ] && member_is "$victim" authorized; }
wait_for 30 "$victim to come back" came_back
now "$victim is back (pid $(daemon_pid "$victim")); leader is $(leader || echo unknown)"
end_load
