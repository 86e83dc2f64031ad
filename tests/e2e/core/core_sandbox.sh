#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the launcher, key manager and workers as processes without a cluster; core_probe replaces ringkeepd. Checks
# each process's user, what the sandbox allows, when processes are restarted, and the effect of a missing or foreign
# master tamper key.
set -uo pipefail
build=${RINGKEEP_TEST_BUILD:-$PWD/build/dev}
asan=no
[[ $build == *asan* ]] && asan=yes
work=$(mktemp -d /tmp/ringkeep-core.XXXXXX)
chmod 755 "$work"
launcher=
# shellcheck source=tests/lib/deaths.sh
. "$(dirname "$0")/../../lib/deaths.sh"
cleanup() {
    local code=$?
    [ -z "$launcher" ] || { kill -TERM "$launcher" 2>/dev/null; wait "$launcher" 2>/dev/null; }
    deaths_end "$work" || code=1
    rm -rf -- "$work"
    exit "$code"
}
trap cleanup EXIT

mkdir -p "$work/bin"
cp "$build/tests/standalone/core_probe" "$work/bin/ringkeepd"
cp "$build/ringkeep-hsm-hooks" "$work/bin/ringkeep-hsm"
user=ringkeep core_user=ringkeep-core
if ! getent passwd "$user" >/dev/null || ! getent passwd "$core_user" >/dev/null; then
    user=games core_user=daemon
fi

check() { # name command..
    local name=$1
    shift
    if "$@"; then echo "ok $name"; else echo "not ok $name"; fi
}

m=
fresh() { # NAME: creates an empty member directory and selects it
    m=$work/$1
    mkdir -p "$m"
    : >"$m/ringkeepd.conf"
}
start() { # [LAUNCHER_OPTION...]
    rm -f "$work/launcher.err" # a new file, because an exiting process may still write to the old one
    "$build/ringkeep-run" --dir "$m" --bin "$work/bin" --workers 2 --user "$user" --core-user "$core_user" "$@" \
        2>"$work/launcher.err" &
    launcher=$!
}
stop() {
    kill -TERM "$launcher" 2>/dev/null
    wait "$launcher"
    launcher=
}
# Waits until a log has at least `count` matching lines.
until_seen() { # file pattern [count]
    local i seen
    for ((i = 0; i < 300; i++)); do
        seen=$(grep -cE -- "$2" "$m/log/$1" 2>/dev/null)
        [ "${seen:-0}" -ge "${3:-1}" ] && return 0
        sleep 0.1
    done
    return 1
}
# Prints the pid of the launcher's matching child. Retries, because a newly forked child still has its parent's name.
pid_of() {
    local i
    for ((i = 0; i < 50; i++)); do
        pgrep -P "$launcher" -f "$1" | head -n 1 | grep . && return 0
        sleep 0.1
    done
}
log_has() { grep -qE -- "$2" "$m/log/$1"; }
never() { ! "$@"; }
all_refused() { # SYSCALL: it was attempted, and always failed with EPERM
    [ "$(grep -cE "^$1=" "$m/log/ringkeepd.log")" -ge 1 ] && never grep -E "^$1=" <(grep -vE '=EPERM$' "$m/log/ringkeepd.log")
}
same() { [ "$1" = "$2" ]; }
differ() { [ "$1" != "$2" ]; }
gone() { # PID: waits up to five seconds for the process to exit
    local i
    for ((i = 0; i < 50; i++)); do
        [ -e "/proc/$1" ] || return 0
        sleep 0.1
    done
    return 1
}
leaves_with() { # CODE: waits for the launcher and checks its exit code
    wait "$launcher"
    local code=$?
    launcher=
    [ "$code" -eq "$1" ]
}

# -- normal operation --
fresh m1
start
check core_answers_through_the_ring until_seen ringkeepd.log '^state=1 '
check full_cost_scrypt_works_under_seccomp until_seen ringkeepd.log '^step 4: OK'
check openssl_generates_random_bytes_under_seccomp until_seen ringkeepd.log '^random=OK'
check the_environment_is_empty until_seen ringkeepd.log '^environment=EMPTY'
if [ "$asan" = no ]; then
    for call in socket open openat execve fork thread ptrace kill mmap_exec mprotect_exec memfd connect; do
        check "the_core_may_not_$call" all_refused "$call"
    done
    check memory_is_locked log_has ringkeepd.log 'locked=1'
fi
keymgr=$(pid_of 'ringkeep-hsm keeper') daemon=$(pid_of 'ringkeepd ') worker=$(pid_of 'worker --index 0')
if [ "$(id -u)" -eq 0 ]; then
    check core_and_daemon_have_their_own_uids same \
        "$(stat -c %U "/proc/$daemon") $(awk '/^Uid:/ {print $2}' "/proc/$keymgr/status")" \
        "$user $(id -u "$core_user")"
    check only_the_cores_user_can_access_its_state same "$(stat -c '%U %a' "$m/core" "$m/core/mtk" "$m/core/state.0" | sort -u | tr '\n' ' ')" \
        "$core_user 600 $core_user 700 "
    as_daemon() { setpriv --reuid "$user" --regid "$(id -g "$user")" --clear-groups "$@" 2>/dev/null; }
    check the_daemons_user_cannot_read_the_state never as_daemon cat "$m/core/mtk"
    check the_daemons_user_cannot_signal_the_core never as_daemon kill -0 "$keymgr"
else
    echo "skip uids: not root"
fi
network_sockets() { awk 'FNR > 1 { print "socket:[" $10 "]" }' /proc/net/{tcp,udp}*; }
check the_key_manager_has_no_network_descriptor never grep -qFf <(network_sockets) <(ls -l "/proc/$keymgr/fd" 2>/dev/null)
check the_status_warns_of_an_mtk_beside_the_state log_has ringkeepd.log 'mtk_in_state=1'

# -- a self-test that fails --------------------------------------------------------
check a_core_that_passes_its_self_test_says_so log_has ringkeepd.log 'unfit=0'
usual=$m
stop
fresh unfit
start
until_seen ringkeepd.log '^state='
stop
: >"$m/core/spoil-selftest"
: >"$m/log/ringkeepd.log"
start
check a_core_that_fails_its_self_test_says_so_in_status until_seen ringkeepd.log 'unfit=1'
check a_failed_self_test_is_logged until_seen keeper.log 'self-test SHA-256 failed'
check a_failed_self_test_blocks_other_requests until_seen ringkeepd.log 'SELF_TEST'
stop
m=$usual
: >"$m/log/run.log"
: >"$m/log/ringkeepd.log"
start
until_seen ringkeepd.log '^state=1 '
keymgr=$(pid_of 'ringkeep-hsm keeper') daemon=$(pid_of 'ringkeepd ') worker=$(pid_of 'worker --index 0')

# -- log rotation, and a second launcher --
mv "$m/log/run.log" "$m/log/run.log.1"
mv "$m/log/keeper.log" "$m/log/keeper.log.1"
kill -HUP "$launcher"
check sighup_reopens_the_launchers_log until_seen run.log 'reopened its logs'
check sighup_reopens_the_key_managers_log test -e "$m/log/keeper.log"
kill -USR1 "$launcher"
kill -HUP "$daemon"
second_start() { # prints its output and exit code
    "$build/ringkeep-run" --dir "$m" --bin "$work/bin" --workers 2 --user "$user" --core-user "$core_user" 2>&1
    echo "exit $?"
}
output=$(second_start)
check a_second_launcher_is_refused grep -q 'is already running' <<<"$output"
check a_second_launcher_exits_with_2 grep -q 'exit 2' <<<"$output"
check the_member_survives_signals_and_a_second_launcher same "$keymgr $daemon" "$(pid_of 'ringkeep-hsm keeper') $(pid_of 'ringkeepd ')"
cat "$m/log/run.log.1" >>"$m/log/run.log"

# -- killed processes --
kill -KILL "$worker"
check a_dead_worker_comes_back until_seen run.log 'started worker-0' 2
check the_key_manager_survives_a_workers_death same "$keymgr" "$(pid_of 'ringkeep-hsm keeper')"
kill -KILL "$daemon"
check a_dead_daemon_comes_back until_seen run.log 'started ringkeepd' 2
check workers_restart_with_the_daemon until_seen run.log 'started worker-1' 2
check the_key_manager_survives_the_daemons_death same "$keymgr" "$(pid_of 'ringkeep-hsm keeper')"
kill -KILL "$keymgr"
check a_dead_key_manager_is_restarted until_seen run.log 'started keeper' 2
check workers_restart_with_the_key_manager until_seen run.log 'started worker-1' 3
check the_daemon_survives_the_key_managers_death same 2 "$(grep -c 'started ringkeepd' "$m/log/run.log")"
second=$(pid_of 'ringkeep-hsm keeper') second_daemon=$(pid_of 'ringkeepd ')
stop
# Prints only the first and the last process to exit, because a worker that was starting may exit on its own.
ended_by_sigterm() { awk '/ stopping, / {n = 0} $2 == "ended" {who[n++] = $3} END {print who[0], who[n - 1]}' "$m/log/run.log"; }
check sigterm_ends_daemon_then_core same "$(ended_by_sigterm)" "ringkeepd keeper"
check the_key_manager_exits_on_shutdown gone "$second"
check no_pid_file_is_left never test -e "$m/run.pid"
[ -n "$second_daemon" ] && check the_daemon_exits_on_shutdown gone "$second_daemon"

# When the launcher is killed, its children must exit too.
: >"$m/log/ringkeepd.log"
start
until_seen ringkeepd.log '^state=1 '
keymgr=$(pid_of 'ringkeep-hsm keeper') daemon=$(pid_of 'ringkeepd ') worker=$(pid_of 'worker --index 1')
kill -KILL "$launcher"
wait "$launcher" 2>/dev/null
launcher=
for pid in "$keymgr" "$daemon" "$worker"; do check "no_child_outlives_the_launcher" gone "$pid"; done

# -- logging to stderr, for containers --
fresh m3
start --log -
in_its_stderr() {
    for _ in $(seq 1 600); do grep -q "$1" "$work/launcher.err" && return 0; sleep 0.1; done
    cat "$work/launcher.err"
    return 1
}
check all_logs_go_to_the_launchers_stderr in_its_stderr 'started ringkeepd'
check the_daemon_logs_to_the_launchers_stderr in_its_stderr '^state=1 '
check logging_to_stderr_creates_no_log_directory never test -e "$m/log"
stop
m=$work/m1

# -- exit codes of the daemon ----------------------------------------------------
echo 78 >"$m/exit"
start
check a_daemon_that_exits_78_is_not_restarted until_seen run.log 'not restarted.*ringkeepd 78'
check the_core_keeps_running_after_the_daemon_exits_78 test -n "$(pid_of 'ringkeep-hsm keeper')"
stop
echo 0 >"$m/exit"
start
check exit_0_of_the_daemon_stops_all leaves_with 0
rm -f "$m/exit"

# -- the master tamper key -------------------------------------------------------
mv "$m/core/mtk" "$work/mtk.aside"
start
check a_missing_mtk_is_refused until_seen run.log 'not restarted.*keeper 78'
check the_log_names_the_missing_mtk log_has keeper.log 'master tamper key is missing'
check a_missing_mtk_does_not_erase_the_state test -s "$m/core/state.0"
check a_missing_mtk_is_not_regenerated never test -e "$m/core/mtk"
stop
head -c 32 /dev/urandom >"$m/core/mtk"
chown --reference="$m/core/state.0" "$m/core/mtk" && chmod 600 "$m/core/mtk"
start
check a_foreign_mtk_is_refused until_seen keeper.log 'cannot decrypt the core.s state'
stop
head -c 31 /dev/urandom >"$m/core/mtk"
start
check a_short_mtk_is_refused until_seen keeper.log 'it must have 32 bytes'
stop
cp "$work/mtk.aside" "$work/elsewhere.key"
chown "$core_user" "$work/elsewhere.key" 2>/dev/null
chmod 600 "$work/elsewhere.key"
rm -f "$m/core/mtk"
: >"$m/log/ringkeepd.log"
start --mtk "$work/elsewhere.key"
check an_mtk_outside_the_state_directory_works until_seen ringkeepd.log '^state=1 .*mtk_in_state=0'
stop
start --mtk "$work/absent.key"
check an_mtk_that_is_not_there_stops_the_launcher leaves_with 2

# -- memory that cannot be locked --------------------------------------------------
if [ "$asan" = no ] && [ "$(id -u)" -eq 0 ]; then
    fresh m2
    mkdir -p "$m/core" "$m/log"
    chown games "$m/core"
    (cd "$m" && ulimit -l 64 && setpriv --reuid games --clear-groups "$work/bin/ringkeep-hsm" keeper --workers 1 \
        3</dev/null 2>"$work/lock.err")
    check memory_that_cannot_be_locked_is_refused same $? 78
    check the_memory_lock_error_suggests_ulimit grep -q 'ulimit -l unlimited' "$work/lock.err"
fi
