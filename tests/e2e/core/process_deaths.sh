#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that a process that keeps restarting is reported, and that a test or demo fails if a process dies of a signal
# that it did not send. Also checks that the launcher leaves no child with root's rights.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
ulimit -c 0

if [ "$(id -u)" -eq 0 ]; then
    mkdir "$DIR/refused"
    launch() { timeout 10 "$BUILD/ringkeep-run" --dir "$DIR/refused" --bin "$BIN" "$@"; }
    t "a missing daemon user is refused" refused_text 2 "daemon as user 'absent': there is no such" launch --user absent
    t "a missing core user is refused" refused_text 2 "core as user 'absent': there is no such" launch --core-user absent
    t "root is refused as a user" refused_text 2 "root's user or group" launch --user root
    t "the daemon and the core cannot share a user" refused_text 2 "the daemon's user ID" launch --core-user ringkeep
    t "a refused launcher creates nothing" rmdir "$DIR/refused"
else
    skip "the launcher's users" "not root"
fi

MEMBERS=2 t "two members are up" up
port() { echo $((9400 + BASE + ${1#m})); }
for m in m1 m2; do
    printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' "$(port $m)" >>"$DIR/$m/ringkeepd.conf"
    kill -HUP "$(member_pid $m)"
done
has_metric() { curl -s --noproxy '*' "http://127.0.0.1:$(port "$1")/metrics" | grep -x "$2"; }
crash_daemon() {
    local pid
    pid=$(daemon_pid m2) && kill -ABRT "$pid" && wait_ok 10 "its end" test ! -e "/proc/$pid" && wait_ok 20 "m2" member_is m2 authorized
}
for n in 1 2; do t "the daemon returns after crash $n" crash_daemon; done
t "status stays healthy after two restarts" wait_ok 20 "health" admin m2 status --check
t "the daemon returns after crash 3" crash_daemon
t "status --check names process and signal" refused_text 8 "keeps restarting.*daemon \(SIGABRT\)" admin m2 status --check
t "the JSON status names the restarting process and its signal" is "$(member_field m2 restarting)" "daemon (SIGABRT)"
t "another member's status names the restarting process and its signal" wait_ok 10 "the report" refused_text 8 "m2 keeps restarting.*daemon \(SIGABRT\)" admin m1 status --check
t "m2 sets ringkeep_process_restarting" wait_ok 10 "the metric" has_metric m2 "ringkeep_process_restarting 1"
t "m1 sets ringkeep_members_restarting" wait_ok 10 "the metric" has_metric m1 "ringkeep_members_restarting 1"
stop_member m2 && start_member m2
t "restarting the member clears the restart warning" wait_ok 20 "health" admin m1 status --check
t "the deaths that the test caused are not reported" is "$(unexpected_deaths "$DIR")" ""

is_reported() { unexpected_deaths "$DIR" | grep -F "$1"; }
is_noticed() { # is_noticed NAME SIGNAL PID
    expect_death USR2 "$3" && builtin kill "-$2" "$3" && wait_ok 10 "the report" is_reported "$1 (pid $3) died of SIG$2" && expect_death "$2" "$3"
}
child() { pgrep -P "$(member_pid m2)" -f "$1"; }
t "a gateway is up" gateway_up gateway $((BASE + 1797))
t "a gateway's death is noticed" is_noticed ringkeep-gateway ABRT "$(gateway_pid gateway)"
t "a worker's death is noticed" is_noticed worker-0 SYS "$(child 'worker --index 0')"
t "a key manager's death is noticed" is_noticed keeper KILL "$(child keeper)"
t "a launcher's death is noticed" is_noticed ringkeep-run KILL "$(member_pid m2)"

demo_with_crash() (
    # shellcheck source=deploy/trial/demo_steps.sh
    . "$here/deploy/trial/demo_steps.sh"
    builtin kill -ABRT "$1" && wait_ok 10 "the report" is_reported "(pid $1)"
)
pid=$(daemon_pid m1)
t "a crash fails a demo, which names the signal" refused_text 1 "ringkeepd \(pid $pid\) died of SIGABRT" demo_with_crash "$pid"
expect_death ABRT "$pid"
test_with_crash() {
    bash -c '. "$0/tests/lib/e2e.sh"
        mkdir "$DIR/m1"
        "$BUILD/ringkeep-run" --dir "$DIR/m1" --bin "$BIN" $SWAP_OPTION &
        wait_ok 10 "the launcher" test -s "$DIR/m1/run.pid"
        builtin kill -ABRT $! && wait $!
        rm -r "$DIR/m1/log"
        e2e_finish' "$here"
}
t "a crash fails a test even if the test deleted the logs" refused_text 1 "ringkeep-run .* died of SIGABRT" test_with_crash
e2e_finish
