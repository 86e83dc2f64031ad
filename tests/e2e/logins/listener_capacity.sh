#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Reaches the limits that are cheap to reach. Each must be named in an error, in the log and in a finding.
# listener_capacity_long.sh has the others.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/capacity.sh
. "$here/tests/lib/capacity.sh"
up_with_few_files() { (ulimit -n 256 && MEMBERS=1 up); }
t "a member is up, with room for 25 connections of one client" up_with_few_files
cd "$DIR" || exit 1
t "status names no limit at first" prints_no 'its limit|of at most' admin m1 status

# Each worker begins multi-part operations, and finishes them after it has lost its connection.
workers() {
    foreign python3 - "$BUILD/tests/standalone/p11_stays" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" <<'END'
import subprocess, sys
def tell(worker, command):
    print(command, file=worker.stdin, flush=True)
    assert (answer := worker.stdout.readline().strip()) == "0x0", (command, answer)
workers = []
for _ in range(30):
    workers.append(subprocess.Popen(sys.argv[1:], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
    assert workers[-1].stdout.readline().strip() == "ready", len(workers)
    tell(workers[-1], "begin")
for worker in workers:
    for command in ("more", "end", "sign"):
        tell(worker, command)
for worker in workers:
    worker.communicate()
END
}
t "30 workers of one client log in, and all go on working" workers
t "the log names the limit" member_logs 'client demo-client has reached its limit of 25 connections'
t "status names it" status_says 'client demo-client has reached its limit of 25 connections'

t "58 affinity groups are created" times_of 58 po affinity create group@
t "status warns before the limit" status_says 'has 58 of at most 64 affinity groups'
t "six more are created" times_of 6 po affinity create more@
t "the 65th is refused by name" is_named 'limit of 64 affinity groups' '64 of at most 64' po affinity create last
t "seven are deleted" times_of 7 po affinity delete group@
t "the warning goes with its cause" prints_no 'affinity groups' admin m1 status
t "an account is created" po account create alice monitor
t "it gets 16 tokens" times_of 16 po account add-token alice
t "the 17th is refused by name" is_named 'account alice has reached its limit of 16 credentials' '16 credentials' po account add-token alice

many_backups() {
    local first n
    po backup key 1 holder --out shares && admin m1 backup create || return
    first=$(find m1 -name '*.rkbackup' | head -n 1)
    for n in $(seq 1000 2099); do ln "$first" "${first%/*}/copy-$n.rkbackup" || return; done
    is "$(admin m1 --json backup list | json '[r["backup"] for r in d["rows"] if r["backup"].startswith("copy-")] == ["copy-%d.rkbackup" % n for n in range(2099, 999, -1)]')" True
}
t "backup list shows each of 1,100 backups once" many_backups

t "a gateway serves KMIP" kmip_gateway
t "an application is added" lines db.py add db --fetch-keys
t "check names no limit at first" prints_no 'its limit|of at most' eval 'gateway gateway check 2>&1'
t "300 KMIP connections stay open" pykmip db.py 'nodes = [connect() for _ in range(300)]; assert all(node.locate() == [] for node in nodes)'
gateway_stop gateway
sed -i '/^\[transit\]/a connections = 4' gateway/gateway.conf
start_with_few_files() { (ulimit -n 100 && gateway_start gateway); }
t "the gateway restarts with few connections and descriptors" start_with_few_files
crowd() { # PORT COUNT: holds connections until the gateway has closed one
    python3 -c 'import select, socket, sys
assert select.select([socket.create_connection(("127.0.0.1", int(sys.argv[1]))) for _ in range(int(sys.argv[2]))], [], [], 8)[0]' "$@"
}
t "the transit port closes a connection to make room" crowd $((BASE + 1797)) 5
t "the log and check name its limit" gateway_names 'transit port has reached its limit of 4 connections'
t "the KMIP port does when descriptors run out" crowd "$KMIP_PORT" 100
t "the log and check name that limit" gateway_names 'limit of 100 open files'
counted() { curl -fsS "http://127.0.0.1:$((BASE + 1798))/metrics" | grep -x 'ringkeep_gateway_limits_reached_total{limit="transit_connections"} 1'; }
t "a metric counts it" counted
e2e_finish
