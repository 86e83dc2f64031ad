#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The launcher without root: two users for daemon and core, fsGroup, giving up, and memory that cannot be locked.
# two_containers_long.sh runs a whole cluster this way.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
if [ "$EUID" -ne 0 ]; then
    skip "the launcher as two users" "only root can switch users"
    e2e_finish
fi
# m1 is the daemon's directory, and m2 the core's.
cd "$DIR" && chmod 711 . && install -d bin secrets && install -d -o 4241 m1 && install -d -o 4242 m2 link || exit 1
install "$BUILD"/ringkeep{,-run} "$BIN"/ringkeep{d,-hsm} bin
printf '[member]\nname = m1\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
    $((BASE + 1792)) $((BASE + 1793)) $((BASE + 1795)) | install -m 644 /dev/stdin m1/ringkeepd.conf
(umask 077 && echo password-of-the-so >"$(pin so-m1)")
# The launcher sees a host that has swap exactly while the file `swap` exists.
preload=$DIR/bin/swap.so
[[ $BUILD != */asan ]] || preload=""
cc -shared -fPIC -x c -o bin/swap.so - <<END && chmod 644 bin/swap.so
#include <sys/sysinfo.h>
#include <unistd.h>
int sysinfo(struct sysinfo *host) { *host = (struct sysinfo){ .totalswap = access("$DIR/swap", F_OK) == 0 }; return 0; }
END
as() { prlimit --memlock=65536 setpriv --reuid "$1" --regid 4240 --clear-groups env -u RINGKEEP_DEATH_LOG "LD_PRELOAD=$preload" "${@:2}"; }
launch() { as "$1" timeout 300 bin/ringkeep-run --dir "$DIR/$2" --bin bin --link "$DIR/link/socket" --workers 1 --on-failure exit "${@:3}"; }
daemon() { launch 4241 m1 --only daemon --core-user 4242 "$@"; }
core() { launch 4242 m2 --only core --user 4241 ${swap:+--allow-swap} "$@"; }
[ -n "$preload" ] || swap=allowed
logged() { wait_ok 10 "$2" grep -qE -- "$2" "$1/log/${3:-run}.log"; }

t "--only refuses root" refused_text 2 "does not run as root" launch 0 m2 --only core
t "--only refuses one user for both parts" refused_text 2 "need different users" core --user 4242
t "--only refuses an unknown part" refused_text 2 usage core --only both
core --user 4243 &
daemon &
t "the core refuses another user's daemon" logged m2 "cannot accept user 4241 as the daemon"
stop_member m1 && stop_member m2
t "a daemon refuses the core's directory" refused_text 2 "holds a core" launch 4242 m2 --only daemon --core-user 4241
t "a core refuses the daemon's directory" refused_text 2 "holds a daemon" launch 4241 m1 --only core --user 4242
core &
daemon --core-user 4243 &
t "the daemon refuses another user's core" logged m1 "cannot accept user 4242 as the core"
stop_member m1
daemon &
t "the two parts form a member" becomes m1 uninitialised
t "its core is initialized" as_so m1 init m1
t "its core is isolated and unlocked" is "$(member_field m1 isolated memory)" "yes not locked"

stop_member m1 && stop_member m2
chmod -R g+rwX m1 m2 && find m1 m2 -type d -exec chmod g+s {} +
core &
core_job=$!
daemon &
t "the member starts after fsGroup has changed its modes" becomes m1 initialised
t "the group has lost its access" prints_nothing find m1/tls/member.key m1/store m2/core -perm /070
worker_starts() { grep -c "started worker-0" m2/log/run.log; }
has_new_worker() { [ "$(worker_starts)" -gt "$1" ]; }
for _ in 1 2 3; do
    before=$(worker_starts)
    kill -KILL "$(awk '/started worker-0/ { pid = $NF } END { print pid }' m2/log/run.log)"
    wait_ok 10 "a new worker" has_new_worker "$before"
done
t "the daemon reports the core's restarts" wait_ok 10 "the report" refused_text 0 'worker \(SIGKILL' member_field m1 restarting
t "tamper signal refuses the daemon's directory" refused_text 2 "holds only the daemon" as 4241 bin/ringkeep tamper signal x --dir m1

if [ -z "$preload" ] || grep -qsx 0 "/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/memory.swap.max"; then
    skip "swap" "sanitized programs lock no memory, or this cgroup cannot swap"
else
    touch swap
    wait "$core_job"
    t "the core gives up when swap is turned on" is $? 78
    # The key manager and the worker both refuse to start, and the launcher gives up after the first of them.
    refuser=$(grep 'not restarted, see its log' m2/log/run.log | tail -n 1 | grep -oE 'keeper|worker-0')
    t "the log that the launcher points to names the opt-out" logged m2 "cannot lock memory.*--allow-swap" "${refuser:-none}"
    core --allow-swap &
    t "--allow-swap warns" logged m2 "keys may be written to swap"
    t "the daemon returns with the core" becomes m1 initialised
fi
mv m2/core/mtk kept
t "the core's user signals a tamper event" as 4242 bin/ringkeep tamper signal opened --dir m2
t "the core does not restart without its MTK" logged m2 "master tamper key is missing" keeper
t "both launchers stay to report the event" shows m1 pending
e2e_finish
