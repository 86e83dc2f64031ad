# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Stalls one member's files under running applications. Source after tests/lib/e2e.sh.
command -v strace >/dev/null && [ "$(id -u)" -eq 0 ] || { skip "stalled disks" "they take root and strace"; exit 0; }

stall_setup() {
    t "a cluster of three is up" up
    t "a key is created" make_key k
    clients_at m1 m2 m3
}

# Each of these prints strace's arguments that select a process or thread of the member, and its system calls.
SYNCS=fsync,fdatasync
thread_of() { basename "$(dirname "$(grep -lx "$2" /proc/"$(daemon_pid "$1")"/task/*/comm)")"; }
stall_store() { echo "$SYNCS -f -p $(daemon_pid "$1") -P $(echo "$DIR/$1"/store/*/data.mdb)"; }
stall_past() { echo "$SYNCS -f -p $(daemon_pid "$1") -P $DIR/$1/raft/past"; }
stall_export() { echo "$SYNCS -f -p $(daemon_pid "$1") $(printf -- '-P %s ' "$DIR/$1"/audit/*)"; }
stall_daemon() { echo "$SYNCS,io_submit,pwrite64,pwritev -f -p $(daemon_pid "$1")"; }
stall_core() { echo "$SYNCS -f -p $(pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm keeper')"; }
# A loop that reads a page of the store, or writes its term, stops like this.
stall_consensus() { echo "epoll_wait,epoll_pwait -p $(thread_of "$1" consensus)"; }
stall_serving() { echo "epoll_wait,epoll_pwait -p $(daemon_pid "$1")"; }

applications_begin() { # applications_begin MEMBER: they prefer this member
    local case
    rm -f "$DIR/enough" "$DIR/sign" "$DIR/write"
    applications=()
    for case in sign write; do
        RINGKEEP_CONF=$(at "$1") PYTHONPATH=$here/tests/lib foreign python3 -B "$here/tests/lib/timed_application.py" \
            "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "$case" "$DIR/enough" >"$DIR/$case" 2>&1 &
        applications+=($!)
        wait_ok 20 "the application" grep -qs ready "$DIR/$case" || return
    done
}
applications_end() {
    local pid code=0
    touch "$DIR/enough"
    for pid in "${applications[@]}"; do wait "$pid" || code=1; done
    tail -q -n 1 "$DIR/sign" "$DIR/write" | tee -a "$DIR/times"
    return "$code"
}

# reports_stall OBSERVER MEMBER: the observer names the member, and knows another leader.
reports_stall() {
    is "$(admin "$1" --json status | json "[r['name'] != '$2' for r in d['rows'] if r['role'] == 'leader']")" '[True]' &&
        refused_text 8 "$2 cannot serve every key: its disk is not responding|$2 does not answer|$2 serves no clients" admin "$1" status --check
}
has_returned() { all_connected && is "$(admin "$1" --json status | json '{r["service"] for r in d["rows"]}')" "{'ok'}"; }
stalls_recorded() { grep -c 'repairing this member (stalled_disk)' "$DIR/$1/log/ringkeepd.log"; }
recorded_since() { [ "$(stalls_recorded "$1")" -gt "$2" ]; }

# stalled WHAT ROLE: no application notices, the others report the member, and it returns and records the stall.
stalled() {
    local m other calls selection tracer before code=0
    m=$(await_role "$2") || return
    other=$(members | grep -vx "$m" | head -n 1)
    before=$(stalls_recorded "$m")
    read -r calls selection < <("stall_$1" "$m")
    applications_begin "$m" || code=1
    # shellcheck disable=SC2086
    strace -qq -o /dev/null $selection -e "trace=$calls" -e "inject=$calls:delay_enter=300s" &
    tracer=$!
    WAIT_FACTOR=2 wait_ok 15 "the report of $other" reports_stall "$other" "$m" || code=1
    sleep 4 # only a lasting stall is recorded
    client key create demo --type aes:256 --label "$1-$2" --pin-file "$(pin demo)" || code=1
    applications_end || code=1
    kill "$tracer"
    wait "$tracer"
    wait_ok 30 "the return of $m" has_returned "$other" && wait_ok 10 "the record" recorded_since "$m" "$before" && return "$code"
}
