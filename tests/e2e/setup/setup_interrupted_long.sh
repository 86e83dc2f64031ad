#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills `setup` at each sync of a file and between all its requests, each time on an empty machine. The same command
# must then finish, with the secrets that the killed one had saved. SWEEPS is a pattern that selects sweeps.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/setup.sh
. "$here/tests/lib/setup.sh"
export ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 # the leak check cannot run under strace
secrets=(--secrets kit/cluster.secrets)
shares=(--share shares/share-1.txt --share shares/share-3.txt)

killed() { # killed SYSCALL N SETUP_ARGUMENT..: fails if setup was not killed
    local under=(strace -o trace -e "trace=$1" -e "raw=$1" -e "inject=$1:signal=KILL:when=$2" ${ONLY_PATH:+-P "$ONLY_PATH"})
    set_up "${@:3}" >/dev/null 2>&1
    grep -q 'killed by SIGKILL' trace
}
resumes() { # a setup that was killed after its report has nothing left to do
    if grep -q '^fingerprint' "$1.out" && [ ! -e "$1/setup.unfinished" ]; then return; fi
    set_up "$@"
}
sweep() { # sweep KIND SYSCALL: KIND_begin sets `line`, and KIND_end resumes and checks
    local n=1
    [[ "$1 $2" =~ ${SWEEPS:-.} ]] || return 0
    while "$1_begin" >/dev/null && killed "$2" "$n" "${line[@]}"; do
        t "$1 resumes after a kill at $2 $n" "$1_end"
        n=$((n + 1))
    done
    t "$1 was killed at $2" test "$n" -gt 3
    t "$1 finishes once the kills at $2 are exhausted" grep '^fingerprint' "${line[0]}.out"
}

create_begin() { lose m1 && rm -rf kit shares && line=(m1 --kit kit --resets yes --invites 1); }
is_idle() { [ "$(field m1 state backup progress)" != "under way" ]; }
create_end() {
    local saved=(kit/cluster.secrets) backup
    compgen -G 'shares/unfinished-*' || saved+=(shares/share-*)
    sha256sum /dev/null "${saved[@]}" >sums 2>/dev/null
    resumes "${line[@]}" && sha256sum -c sums && is_protected m1 && rk m1 cluster unseal "${secrets[@]}" || return
    is "$(echo shares/*)" "$(echo shares/share-{1,2,3}.txt)" && rk m1 backup schedule 0 --all-members && wait_ok 20 "the backup" is_idle || return
    for backup in m1/backup/*.rkbackup; do
        # The schedule may have used a key that was interrupted.
        [[ $backup == *-scheduled-* ]] || rk m1 backup verify "$backup" "${shares[@]}" "${secrets[@]}" || return
    done
}
sweep create fsync
sweep create recvfrom

# -- an operator who does something else before resuming --
create_begin
ONLY_PATH=$DIR/shares/share-2.txt t "setup is killed before the last share" killed ftruncate 1 "${line[@]}"
t "it says that it replaces the shares" refused_text 0 'the interrupted recovery key protects no keys' set_up "${line[@]}"
create_begin
ONLY_PATH=$DIR/shares/share-2.txt t "setup is killed while it writes the second share" killed ftruncate 1 "${line[@]}"
t "another kit is refused" refused_text 2 'the directory of the interrupted setup' set_up m1 --kit other --resets yes
t "another directory of shares is refused" refused_text 2 'its shares are not in' set_up "${line[@]}" --shares others
t "a backup is taken by hand" rk m1 backup create
t "shares that a backup may need are kept" refused_text 6 'a backup exists that may need' set_up "${line[@]}"
t "a key is created as advised" rk m1 backup key 2 a,b,c --out others "${secrets[@]}"
stop_member m1
t "setup resumes with it, also after a reboot" refused_text 0 'any 2 of a,b,c' set_up "${line[@]}" --shares others
shares=(--share others/share-1.txt --share others/share-3.txt)
cp "m1/backup/$(grep -o '[^ ]*\.rkbackup' m1.out)" latest

restore_begin() { lose m1 && line=(m1 --kit kit --restore latest "${shares[@]}"); }
restore_end() { resumes "${line[@]}" && rk m1 auditor status "${secrets[@]}" && rk m1 member invite "${secrets[@]}"; }
sweep restore recvfrom

restore_opens() { is "$(field m1 state backup progress)" "under way" && member_is m1 initialised; }
kill_opening() {
    local under=(bash -c 'echo $$ >setup.pid && exec "$@"' -)
    set_up "${line[@]}" &
    wait_ok 20 "the restore" restore_opens && kill -KILL "$(cat setup.pid)" && ! wait $!
}
killed_while_opening() { # the tracer holds the daemon's reading of the upload until the repeated setup waits
    local tracer code=0
    restore_begin && killed recvfrom 1 "${line[@]}" || return
    strace -f -o /dev/null -p "$(daemon_pid m1)" -e trace=lseek -e inject=lseek:delay_enter=300s 2>tracer.log &
    tracer=$!
    wait_ok 20 "the tracer" grep attached tracer.log && kill_opening || code=1
    restore_end &
    wait_ok 20 "setup to wait" grep 'still waiting for the restore' m1.out || code=1
    kill "$tracer"
    wait $! && return "$code"
}
t "restore resumes while the member still opens the killed run's backup" killed_while_opening

join_begin() {
    if [ -d m2 ]; then rk m1 member remove m2 "${secrets[@]}" && lose m2 || return; fi
    line=(m2 "$(field m1 token member invite "${secrets[@]}")" --kit kit)
}
join_end() { resumes "${line[@]}" && member_is m2 authorized; }
sweep join recvfrom
e2e_finish
