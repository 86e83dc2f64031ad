#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks what the core's processes are allowed to do, and what the daemon's user can do to them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
if [[ $BUILD == */asan ]]; then
    skip "the core's sandbox" "a sanitizer build has no seccomp and locks no memory"
else
    probe=$(mktemp -d /tmp/ringkeep-probe.XXXXXX)
    "$BUILD/tests/standalone/core_walls" "$BUILD/ringkeep-hsm-hooks" "$probe" || e2e_failed=1
    rm -rf "$probe"
fi

export MEMBERS=1
t "a cluster of one is up" up
run=$(member_pid m1)
keymgr=$(pgrep -P "$run" -f 'ringkeep-hsm keeper')
worker=$(pgrep -P "$run" -f 'ringkeep-hsm worker' | head -n 1)
daemon=$(daemon_pid m1)
empty_environment() { [ "$(tr -d '\0' <"/proc/$1/environ" | wc -c)" -eq 0 ]; }
for pid in "$keymgr" "$worker" "$daemon"; do t "environment of $(tr '\0' ' ' <"/proc/$pid/cmdline" | cut -c1-24) is empty" empty_environment "$pid"; done
gains_no_rights() { grep -qx 'NoNewPrivs:[[:space:]]*1' "/proc/$1/status"; }
for pid in "$keymgr" "$worker" "$daemon"; do t "no_new_privs is set for $(tr '\0' ' ' <"/proc/$pid/cmdline" | cut -c1-24)" gains_no_rights "$pid"; done
if [ "$(id -u)" -ne 0 ]; then
    skip "the core has a user of its own" "needs root"
    skip "the daemon's user cannot reach the core" "needs root"
    e2e_finish
fi
owner() { stat -c %U "/proc/$1/environ"; }
uid_of() { awk '/^Uid:/ {print $2}' "/proc/$1/status"; }
apart() { [ "$(uid_of "$keymgr")" = "$(id -u ringkeep-core)" ] && [ "$(uid_of "$worker")" = "$(id -u ringkeep-core)" ] && [ "$(uid_of "$daemon")" = "$(id -u ringkeep)" ]; }
t "key manager and worker run as ringkeep-core, the daemon as ringkeep" apart
# The kernel makes root the owner of a nondumpable process's files in /proc/PID.
not_dumpable() { [ "$(owner "$1")" = root ]; }
if [[ $BUILD == */asan ]]; then
    skip "core and daemon are not dumpable" "LeakSanitizer must read the process"
else
    for pid in "$keymgr" "$worker" "$daemon"; do t "process $(tr '\0' ' ' <"/proc/$pid/cmdline" | cut -c1-24) is not dumpable" not_dumpable "$pid"; done
fi
no_core_limit() { grep -E '^Max core file size +0 +0' "/proc/$1/limits"; }
for pid in "$keymgr" "$worker"; do t "core dumps are disabled for $(tr '\0' ' ' <"/proc/$pid/cmdline" | cut -c1-20)" no_core_limit "$pid"; done

as_daemon() { setpriv --reuid ringkeep --regid ringkeep --clear-groups --no-new-privs "$@"; }
denied() { ! as_daemon "$@" 2>"$DIR/denied" && grep -qiE 'not permitted|permission denied|cannot open|denied' "$DIR/denied"; }
cd "$DIR/m1" || exit 1
t "a command can be run as the daemon's user" as_daemon true
t "the daemon's user cannot signal the key manager" denied python3 -c "import os; os.kill($keymgr, 0)"
t "the daemon's user cannot signal a worker" denied python3 -c "import os; os.kill($worker, 0)"
ptrace() { denied python3 -c "
import ctypes, os, sys
libc = ctypes.CDLL(None, use_errno=True)
if libc.ptrace(16, $1, None, None) != 0:
    sys.exit(os.strerror(ctypes.get_errno()))"; }
t "the daemon's user cannot trace the key manager" ptrace "$keymgr"
t "the daemon's user cannot trace a worker" ptrace "$worker"
t "the daemon's user cannot read the key manager's memory" denied head -c 1 "/proc/$keymgr/mem"
t "the daemon's user cannot list the core's files" denied ls core
t "the daemon's user cannot open the core's state" denied cat core/state.0
twin() { [ -s core/state.0 ] || [ -s core/state.1 ]; }
t "root can see the core's state file" twin
# To get as far as the state, that user needs the program as a descriptor, and the right to lock memory.
cannot_start() {
    refused_text 78 'Permission denied: core/state.0' as_daemon --inh-caps +ipc_lock --ambient-caps +ipc_lock \
        timeout 60 /proc/self/fd/9 keeper --workers 1 9<"$BUILD/ringkeep-hsm"
}
t "the daemon's user cannot start a key manager on the core's state" cannot_start

# The owner of a member's directory could plant symbolic links at paths that root writes.
foreign() { mkdir "$DIR/foreign" && chown ringkeep "$DIR/foreign" && refused 2 timeout 5 "$BUILD/ringkeep-run" --dir "$DIR/foreign" --bin "$BUILD" && [ ! -e "$DIR/foreign/core" ]; }
t "root does not run a member in another user's directory" foreign

# -- files that others could change (attack 82) --
# start_refused TEXT COMMAND...: after COMMAND, the restarted daemon must log TEXT and stay down.
start_refused() {
    stop_member m1 && : >"$DIR/m1/log/ringkeepd.log" && "${@:2}" && start_member m1 &&
        logs m1 "$1" && wait_ok 30 "its end" no_daemon m1 && stop_member m1
}
link_key() { mv "$DIR/m1/tls/member.key" "$DIR/key.aside" && ln -s "$DIR/key.aside" "$DIR/m1/tls/member.key"; }
t "the daemon refuses a world-writable configuration" start_refused 'ringkeepd.conf: it is world-writable' chmod o+w "$DIR/m1/ringkeepd.conf"
chmod o-w "$DIR/m1/ringkeepd.conf"
t "the daemon refuses a world-writable TLS directory" start_refused 'tls: it is world-writable' chmod o+w "$DIR/m1/tls"
chmod o-w "$DIR/m1/tls"
t "the daemon refuses a key that others can read" start_refused 'other users can read this key' chmod g+r "$DIR/m1/tls/member.key"
chmod g-r "$DIR/m1/tls/member.key"
t "the daemon refuses a key file that is a symbolic link" start_refused 'not a link' link_key
mv "$DIR/key.aside" "$DIR/m1/tls/member.key"
start_member m1
t "the member starts once its files are repaired" wait_ok 60 "authorized or sealed" admin m1 status
t "the repaired member is authorized" admin m1 cluster unseal --co-pin-file "$(pin co)"
worker=$(pgrep -P "$(member_pid m1)" -f 'ringkeep-hsm worker' | head -n 1)

# A worker's death fails only its current operation; the member stays authorized.
kill -KILL "$worker"
t "after a worker's death the member is still authorized" member_is m1 authorized
t "the member serves after a worker's death" client key list demo --pin-file "$(pin demo)"
e2e_finish
