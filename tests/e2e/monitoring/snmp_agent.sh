#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Monitors a member over SNMPv3, with ringkeep-snmp feeding a private snmpd. Walks all objects by their RINGKEEP-MIB
# names and checks that an alert arrives as a trap.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
[ -x "$BUILD/ringkeep-snmp" ] || { skip "snmp" "ringkeep-snmp is not built: deploy/install.sh test"; e2e_finish; }
SNMP=$((9411 + BASE)) TRAPS=$((9412 + BASE)) HTTP=http://127.0.0.1:$((9410 + BASE))/metrics
export SNMP_PERSISTENT_DIR=$DIR/snmp SNMPCONFPATH=$DIR/snmp MIBDIRS=$DIR/mibs
unset MIBS
mkdir -p "$DIR/m1" "$DIR/snmp" "$DIR/mibs"
(umask 077 && openssl rand -hex 16 >"$DIR/snmp/word")
word=$(cat "$DIR/snmp/word")
user=(-v3 -u watcher -l authPriv -a SHA-256 -A "$word" -x AES -X "$word")
pids=()
end() {
    [ ${#pids[@]} -eq 0 ] || kill "${pids[@]}" 2>/dev/null
    e2e_end
}
trap end EXIT
start_agent() { # NAME COMMAND...: logs to NAME.log, and reports a crash
    WATCH_PID_FILE=$DIR/snmp/$1.pid "$here/deploy/trial/watch.sh" "$DIR/snmp" "${@:2}" 2>"$DIR/snmp/$1.log" &
    wait_ok 10 "the agent's process" test -s "$DIR/snmp/$1.pid" && pids+=("$(cat "$DIR/snmp/$1.pid")")
}

# Like a stock Debian system, this has no IETF MIB modules, and snmp.conf loads none.
cp "$here/deploy/monitoring/RINGKEEP-MIB.txt" "$DIR/mibs"
echo 'mibs :' >"$DIR/snmp/snmp.conf"

cat >"$DIR/snmp/snmpd.conf" <<EOF
agentaddress udp:127.0.0.1:$SNMP
master agentx
agentXSocket unix:$DIR/snmp/agentx
createUser watcher SHA-256 $word AES $word
rouser watcher authPriv .1.3.6.1.4.1.8072.9999.9999.1792
trapsess -Ci ${user[*]} 127.0.0.1:$TRAPS
EOF
cat >"$DIR/snmp/snmptrapd.conf" <<EOF
createUser watcher SHA-256 $word AES $word
authUser log watcher authPriv
EOF

as=()
if [ "$(id -u)" -eq 0 ]; then # run the agent unprivileged, as in docs/operations/monitoring.md
    as=(setpriv --reuid=ringkeep --regid=ringkeep --clear-groups)
    echo "agentXPerms 0660 0550 root ringkeep" >>"$DIR/snmp/snmpd.conf"
fi

t "a cluster is up" up
watch_on() {
    printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((9410 + BASE)) >>"$DIR/m1/ringkeepd.conf"
    stop_member m1 && up # up restarts and unseals m1
}
t "monitoring is enabled on m1" watch_on
snmptrapd -m RINGKEEP-MIB -f -Lf "$DIR/snmp/traps" -C -c "$DIR/snmp/snmptrapd.conf" "udp:127.0.0.1:$TRAPS" &
pids+=($!)
snmpd -m '' -f -Lf "$DIR/snmp/snmpd.log" -C -c "$DIR/snmp/snmpd.conf" &
pids+=($!)
start_agent agent "${as[@]}" "$BUILD/ringkeep-snmp" --url "$HTTP" --agentx "unix:$DIR/snmp/agentx" --every 1

monitored() { is "$(admin m1 --json status --production | json '[r["members"] for r in d["rows"] if r["check"] == "monitoring"][0]')" "$1"; }
t "the agent reads the metrics" wait_ok 60 "its first scrape" grep 'the member answers' "$DIR/snmp/agent.log"
t "without a manager, that does not count as monitoring" monitored "m1, m2, m3"

walk() { snmpwalk "${user[@]}" -t 5 "127.0.0.1:$SNMP" "RINGKEEP-MIB::${1:-ringkeepMIB}"; }
has() { walk "$1" | tee "$DIR/walk" | grep -qE -- "$2"; }
t "SNMP reports the member as ready" wait_ok 60 "the agent" has ringkeepReady '^RINGKEEP-MIB::ringkeepReady.0 = Counter64: 1$'
t "with a manager it counts" wait_ok 20 "the next scrape" monitored "m2, m3"
has_all_objects() { # backup objects are absent until a backup has run
    local object
    walk >"$DIR/walk"
    for object in $(sed -n 's/^\(ringkeep[A-Za-z0-9]*\) OBJECT-TYPE$/\1/p' "$DIR/mibs/RINGKEEP-MIB.txt" | grep -vE '(Table|Entry|Name)$|^ringkeepBackup'); do
        grep -q "^RINGKEEP-MIB::$object\\." "$DIR/walk" || { echo "no $object"; return 1; }
    done
    ! grep -E 'Wrong Type|No Such' "$DIR/walk"
}
t "a walk returns each MIB object with its declared type" has_all_objects
documented() { # runs the documented snmpwalk command with this test's password and port
    local line
    read -ra line < <(grep -rh '^snmpwalk ' "$here/docs" | sed "s/PASSWORD/$word/g; s/localhost/127.0.0.1:$SNMP/")
    "${line[@]}" >"$DIR/walk" 2>"$DIR/complaints" && grep '^RINGKEEP-MIB::ringkeepObjects.0 = ' "$DIR/walk" &&
        ! grep -i 'mib\|module' "$DIR/complaints"
}
t "the documented snmpwalk resolves every name without a complaint" documented
t "the member table is indexed by name" has ringkeepMemberTable 'ringkeepMemberAlive."m1" = INTEGER: true\(1\)'
t "the alert table is indexed by name" has ringkeepAlertTable 'ringkeepAlertRaised."RingkeepWorkerDied" = INTEGER: false\(2\)'
no_password() { ! snmpwalk -v3 -u watcher -l noAuthNoPriv -t 2 -r 1 "127.0.0.1:$SNMP" RINGKEEP-MIB::ringkeepMIB && ! snmpwalk -v2c -c public -t 2 -r 1 "127.0.0.1:$SNMP" RINGKEEP-MIB::ringkeepMIB; }
t "unauthenticated SNMP requests are refused" no_password

kill_worker() { kill -KILL "$(pgrep -P "$(member_pid m1)" -f 'ringkeep-hsm worker' | head -n 1)"; }
t "a worker is killed" kill_worker
trapped() { grep -q "$1" "$DIR/snmp/traps"; }
t "the worker's death raises a trap" wait_ok 60 "the trap" trapped 'ringkeepAlertOn.*"RingkeepWorkerDied" = STRING: warning'
t "the alert table shows the worker alert as raised" has ringkeepAlertTable 'ringkeepAlertRaised."RingkeepWorkerDied" = INTEGER: true\(1\)'
t "m1 stops" stop_member m1
gone() { prints_no 'ringkeepReady.0 = Counter64' walk ringkeepValues; }
t "a member that does not answer has no values" wait_ok 60 "that to be noticed" gone
t "the agent logs why it cannot reach the member" grep -q "cannot fetch $HTTP: .*Connection re" "$DIR/snmp/agent.log"
start_agent token "$BUILD/ringkeep-snmp" --url "$HTTP" --agentx "unix:$DIR/snmp/absent" --token "$DIR/no-token"
t "the agent logs a missing token file" wait_ok 30 "the message" grep -q "$DIR/no-token: No such file or directory" "$DIR/snmp/token.log"
usage() { refused_text 2 "usage" "$BUILD/ringkeep-snmp" "$@"; }
t "ringkeep-snmp refuses an unknown option" usage --port 5
t "ringkeep-snmp refuses a certificate without its key" usage --certificate x
e2e_finish
