#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member in a container: foreign files in its directories, read-only secrets, system calls that
# fail, the service manager's watchdog, configuration checks, and setup from a backup.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
chmod 711 "$DIR"
export HOME=$DIR/home
mkdir -p "$DIR/secrets" "$HOME"
rk=$BUILD/ringkeep
secret() { (umask 077 && printf '%b' "$2" >"$(pin "$1")"); } # secret NAME TEXT
for p in so po co; do secret "$p" "password of $p\n"; done
so=(--so-pin-file "$(pin so)") po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
configure() { # configure MEMBER PORT
    mkdir -p "$DIR/$1"
    printf '[member] ; this one\nname = %s ; a comment\nclient = 127.0.0.1:%d\npeer = 127.0.0.1:%d\nadmin = 127.0.0.1:%d\n' \
        "$1" "$2" $(($2 + 1)) $(($2 + 3)) >"$DIR/$1/ringkeepd.conf"
}
foreign_files=(raft/.snapshot raft/README store/copy.txt audit/my-notes.log backup/README)
litter() { # litter MEMBER: adds unrelated files to the directories that the launcher created
    local f
    for f in raft store audit backup core tls; do mkdir -m 700 "$DIR/$1/$f/lost+found" || return; done
    for f in "${foreign_files[@]}"; do echo foreign >"$DIR/$1/$f" || return; done
}
begin() { start_member "$1" && wait_ok 30 "$1" member_is "$1" uninitialised && litter "$1" && admin "$1" init "$1" "${so[@]}"; }

# -- foreign files ------------------------------------------------------------------------------
configure m1 $((BASE + 1))
t "a member starts with lost+found in each directory" begin m1
t "a trailing comment is not part of the configured name" is "$(member_field m1 name)" m1
create() { admin m1 cluster create trial "${so[@]}" "${po[@]}" "${co[@]}" --domain-out "$(pin domain)"; }
: >"$DIR/m1/raft/metadata1"
t "cluster create refuses a leftover Raft file and names it" refused_text 6 "raft/metadata1 belongs to an earlier Raft log" create
rm "$DIR/m1/raft/metadata1"
chmod 500 "$DIR/m1/raft"
if [ "$(id -u)" -ne 0 ] || [ "$(stat -c %u "$DIR/m1/raft")" -ne 0 ]; then
    t "cluster create refuses an unwritable Raft directory" refused_text 1 "directory raft as user [0-9]+: Permission denied" create
fi
chmod 700 "$DIR/m1/raft"
t "cluster create succeeds after the refusals" create

configure m2 $((BASE + 11))
t "a second member starts with unrelated files in its directories" begin m2
secret typed "  $(tr 'a-z-' 'A-Z ' <"$(pin domain)") \r\n"
joins() {
    local token
    token=$(admin m1 --json member invite "${po[@]}" | json 'd["token"]') &&
        admin m2 member join "$token" "${so[@]}" --domain-pin-file "$(pin typed)"
}
t "member join accepts the domain secret in capitals and with spaces" joins

# -- mounted secret files --
secret blank 'password of po \n'
t "a failed login points out a trailing blank in the PIN file" refused_text 4 "blank.pin ends with a blank, which counts as part of the password" admin m1 member invite --po-pin-file "$(pin blank)"
t "a client is registered" admin m1 client register app --out "$DIR/client" "${po[@]}"
t "check accepts a client configuration" "$rk" check "$DIR/client/ringkeep.conf"
if [ "$(id -u)" -eq 0 ]; then
    chmod 440 "$(pin po)" "$DIR"/client/*
    t "a group-readable PIN file owned by root is accepted" admin m1 member invite "${po[@]}"
    read_only() {
        # shellcheck disable=SC2016
        unshare -m sh -c 'mount --bind -o ro "$0" "$0" && exec "$@"' "$DIR/client" \
            "$rk" --config "$DIR/client/ringkeep.conf" client doctor | tee "$DIR/doctor"
        grep -q '^warn.*login.state and the member list cannot be saved: Read-only file system' "$DIR/doctor" &&
            grep -q '^warn.*client.crt cannot be replaced by a renewed certificate' "$DIR/doctor" && ! grep 'is accessible to other users' "$DIR/doctor"
    }
    t "doctor says what a read-only client cannot save" read_only
else
    skip "mounted secrets" "they are root's"
fi
to_full_disk() { admin m1 status >/dev/full; }
t "a failed write to standard output is reported with its cause" refused_text 1 "cannot write to standard output: No space left on device" to_full_disk

# -- the configuration ------------------------------------------------------------------------------
conf=$DIR/m2/ringkeepd.conf
cp "$conf" "$DIR/right.conf"
t "check accepts a running member's configuration" "$rk" check "$conf"
echo 'nonsense = 1' >>"$conf"
t "check names the line of a configuration error" refused_text 2 "ringkeepd.conf:6: unknown key 'nonsense'" "$rk" check "$conf"
reload_failed() { admin m2 status --verbose | grep -E "^reload +failed: .*unknown key 'nonsense'"; }
kill -HUP "$(member_pid m2)"
t "status shows a failed reload" wait_ok 20 "the reload" reload_failed
t "status --check fails after a failed reload" refused_text 8 "last reload of the configuration" admin m2 status --check
cp "$DIR/right.conf" "$conf"
kill -HUP "$(member_pid m2)"
reloaded() { admin m2 status --verbose >"$DIR/status" && ! grep '^reload' "$DIR/status"; }
t "a successful reload clears the failure" wait_ok 20 "the reload" reloaded
t "the second member stops" stop_member m2
intact() { local f; for f in "${foreign_files[@]}"; do is "$(cat "$DIR/m2/$f")" foreign || return; done; }
sound() { "$rk" check "$DIR/m2" && intact; }
t "the member's data is consistent, and the unrelated files are untouched" sound

# -- system calls that fail ---------------------------------------------------------------------------
start_fails() { start_member m2 && wait_ok 30 "$1" grep -E "$1" "$DIR/m2/log/ringkeepd.log"; local code=$?; stop_member m2 && return "$code"; }
printf '[bind]\npeer = 127.0.0.1:%d\n' $((BASE + 2)) >>"$conf"
t "the daemon reports a port that is in use" start_fails "cannot listen at 127.0.0.1:$((BASE + 2)): Address already in use"
sed -i '$s/.*/peer = 192.0.2.77:1793/' "$conf"
t "the daemon reports an address that the machine does not have" start_fails "cannot listen at 192.0.2.77:1793: Cannot assign requested address"
warns() { "$rk" check "$conf" | grep 'warning: cannot listen at 192.0.2.77:1793'; }
t "check warns about an address that the machine does not have" warns
cp "$DIR/right.conf" "$conf"
if [ "$(id -u)" -ne 0 ] || [ "$(stat -c %u "$DIR/m2/store")" -ne 0 ]; then
    chmod 0 "$DIR/m2/store/CURRENT"
    t "the daemon reports an unreadable store with its user and directory" start_fails "cannot open store/CURRENT: Permission denied .running as user [0-9]+ in $DIR/m2"
    chmod 600 "$DIR/m2/store/CURRENT"
fi

# -- the watchdog -------------------------------------------------------------------------------------
python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(s.recv(4096).decode(), flush=True)' "$DIR/manager" >"$DIR/told" &
listener=$!
wait_ok 10 "a manager" test -S "$DIR/manager"
NOTIFY_SOCKET=$DIR/manager WATCHDOG_USEC=200000 start_member m2
fed() { grep -cx WATCHDOG=1 "$DIR/told"; }
fed_since() { [ "$(fed)" -gt $(($1 + 2)) ]; }
feeds() { wait_ok 30 "the watchdog" fed_since "$(fed)"; }
t "the member sends watchdog notifications" feeds
starves() { local before; before=$(fed) && sleep 0.6 && is "$(fed)" "$before"; }
# while_stopped THREAD: suspends one daemon thread with ptrace. Watchdog notifications must stop, and resume afterward.
while_stopped() {
    local pid thread tracer code
    pid=$(daemon_pid m2)
    thread=$(grep -lx "$1" /proc/"$pid"/task/*/comm | cut -d/ -f5 | sort -n | head -n 1)
    : >"$DIR/traced"
    python3 -c '
import ctypes, signal, sys
SEIZE, INTERRUPT = 0x4206, 0x4207
ptrace = ctypes.CDLL(None).ptrace
print(all(ptrace(request, int(sys.argv[1]), None, None) == 0 for request in (SEIZE, INTERRUPT)), flush=True)
signal.pause()' "$thread" >"$DIR/traced" &
    tracer=$!
    wait_ok 20 "the tracer" grep -qx True "$DIR/traced" && wait_ok 20 "no more feeding" starves
    code=$?
    kill "$tracer"
    [ "$code" -eq 0 ] && feeds
}
if [ "$(id -u)" -eq 0 ]; then
    t "watchdog notifications stop while the consensus loop hangs" while_stopped consensus
    t "watchdog notifications stop while the serving loop hangs" while_stopped "$(cat "/proc/$(daemon_pid m2)/comm")"
else
    skip "loops that hang" "only root may trace the daemon"
fi
restarted() { kill -KILL "$(daemon_pid m2)" && wait_ok 20 "more time" grep -q '^EXTEND_TIMEOUT_USEC=' "$DIR/told" && feeds; }
t "the launcher extends the watchdog timeout while the daemon restarts" restarted
kill "$listener"

# -- setup from a backup ------------------------------------------------------------------------------
backed_up() { admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}" && admin m1 backup create --out "$DIR/trial.backup"; }
t "a backup is made" backed_up
cluster_id=$(member_field m1 cluster_id)
t "both members stop, simulating the loss of the cluster" eval 'stop_member m2 && stop_member m1'
restores() {
    "$rk" setup m3 --dir "$DIR/m3" --address "127.0.0.1:$((BASE + 21))" --restore "$DIR/trial.backup" \
        --share "$DIR/shares/share-1.txt" "${so[@]}" "${co[@]}" --json </dev/null >"$DIR/answer" 2>"$DIR/advice" &
    local asks=$! command
    wait_ok 20 "its advice" grep -qs 'ringkeep-run --dir' "$DIR/advice" || return
    command=$(grep "ringkeep-run --dir .* --bin $BUILD\$" "$DIR/advice") || return
    # Use the test core that made the backup, because it hashes passwords differently from the shipped one.
    env -C / PATH=/usr/bin:/bin setsid -f sh -c "exec $command --bin $BIN $SWAP_OPTION" </dev/null >/dev/null 2>&1
    wait "$asks" || { cat "$DIR/advice"; return 1; }
    is "$(member_field m3 state)" authorized && is "$(member_field m3 cluster_id)" "$cluster_id"
}
mkdir -p "$DIR/m3/raft/lost+found" && chown --reference "$DIR/m1/raft" "$DIR/m3/raft"
t "setup --restore restores the cluster, using the start command that it prints" restores
same_fingerprint() { is "$(json 'd["fingerprint"]' <"$DIR/answer")" "$(member_field m3 fingerprint | grep -E '^([a-z]{5}-){5}[a-z]{5}$')"; }
t "setup and status show the core's fingerprint" same_fingerprint
e2e_finish
