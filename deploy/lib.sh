# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers shared by up.sh, down.sh, status.sh and demo.sh. Reads DIR, BUILD and BIN. The tests poll with these functions,
# so they start few processes.
set -euo pipefail
repo=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
DIR=${DIR:-run}
BUILD=${BUILD:-build/dev}
case $DIR in /*) ;; *) DIR=$repo/$DIR ;; esac
case $BUILD in /*) ;; *) BUILD=$repo/$BUILD ;; esac
BIN=${BIN:-$BUILD} # where the launcher finds daemon and core
export DIR BUILD BIN

# A core requires the launcher of its own release.
launcher() { if [ -x "$BIN/ringkeep-run" ]; then echo "$BIN/ringkeep-run"; else echo "$BUILD/ringkeep-run"; fi; }

fail() { printf 'error: %s\n' "$*" >&2; exit 1; }

# Exports the date of everything in a package or archive. In the source archive, every file has the commit's date.
export_source_date() {
    if [ -z "${SOURCE_DATE_EPOCH:-}" ]; then
        SOURCE_DATE_EPOCH=$(git --git-dir="$repo/.git" log -1 --no-show-signature --format=%ct 2>/dev/null || stat -c %Y "$repo/VERSION")
    fi
    [[ $SOURCE_DATE_EPOCH =~ ^[0-9]+$ ]] || fail "SOURCE_DATE_EPOCH must be a number of seconds, not '$SOURCE_DATE_EPOCH'"
    export SOURCE_DATE_EPOCH
}

# Creates the system users that a launcher needs when it is started as root.
add_users() {
    local user
    [ "$EUID" -eq 0 ] || return 0
    for user in ringkeep ringkeep-core; do
        id "$user" >/dev/null 2>&1 && continue
        echo "adding the system user $user"
        # A concurrent run may have just added the user.
        useradd --system --no-create-home --shell /usr/sbin/nologin "$user" || id "$user" >/dev/null
    done
}

# Sets ADMIN_OPTIONS to the options that reach a member's admin socket.
admin_options() { ADMIN_OPTIONS=(--socket "$1/ctl/admin.sock"); }
# Runs an admin command at one member: admin m1 COMMAND ...
admin() {
    local ADMIN_OPTIONS
    admin_options "$1"
    shift
    (cd "$DIR" && "$BUILD/ringkeep" "${ADMIN_OPTIONS[@]}" --pins "$DIR/secrets/cores" "$@")
}

# Prints the names of the members in DIR, in order: m1 m2 ...
members() {
    local path
    for path in "$DIR"/m[0-9]{,[0-9]}/; do
        [ -d "$path" ] || continue
        path=${path%/}
        echo "${path##*/}"
    done
}

# Prints the pids that hold a lock on this directory's inode number, on any file system.
lock_holders() {
    local inode
    inode=$(stat -L -c %i "$1") && awk -v file=":$inode\$" '$2 == "FLOCK" && $6 ~ file { print $5 }' /proc/locks
}

# Prints the pid of a member's launcher, or fails if it is not running.
member_pid() {
    local pid pids='' name arguments IFS=$' \n'
    read -r pids 2>/dev/null <"$DIR/$1/run.pid" || true
    # On a full disk, run.pid is empty or missing, but the launcher still locks its directory.
    [ -n "$pids" ] || pids=$(lock_holders "$DIR/$1" 2>/dev/null) || return 1
    for pid in $pids; do
        { read -r name <"/proc/$pid/comm" && mapfile -d '' arguments <"/proc/$pid/cmdline"; } 2>/dev/null || continue
        # A stale pid file may name another directory's launcher.
        [[ $name == ringkeep-run && "${arguments[*]} " == *"--dir $DIR/$1 "* ]] || continue
        printf '%s\n' "$pid"
        return 0
    done
    return 1
}

# Whether a core may lock its 384 MiB, by its limit or by CAP_IPC_LOCK, which has no effect in a user namespace.
can_lock_memory() {
    local capabilities ipc_lock=14
    (ulimit -l 393216) 2>/dev/null && return
    capabilities=$(sed -n 's/^CapEff:\s*/0x/p' /proc/self/status)
    ((capabilities >> ipc_lock & 1)) && ! grep -qsv ' 4294967295$' /proc/self/uid_map
}
# A core that cannot lock its memory refuses a machine with swap. Pass this, unquoted, to every launcher of a development
# or test cluster.
SWAP_OPTION=
can_lock_memory || SWAP_OPTION=--allow-swap
export SWAP_OPTION

# start_member m1 [MORE OPTIONS OF ringkeep-run]: starts a member's launcher in the background.
start_member() {
    local options=(--dir "$DIR/$1" --bin "$BIN" --workers "${WORKERS:-2}" --multi-buffer "${CORE_MULTIBUF:-yes}")
    setsid "$repo/deploy/trial/watch.sh" "$DIR/$1" "$(launcher)" "${options[@]}" $SWAP_OPTION "${@:2}" </dev/null >>"$DIR/$1/start.log" 2>&1 &
    disown
}

# Prints the pid of a member's daemon, which is a child of its launcher.
daemon_pid() {
    local run
    run=$(member_pid "$1") || return 1
    pgrep -P "$run" -x ringkeepd
}

last_errors() { grep -h ' error ' "$DIR"/m*/log/*.log 2>/dev/null | tail -n 3; }
# deaths [FILE...]: prints the logged deaths of processes, except those that the files expect (deaths.awk).
deaths() {
    local log logs=()
    for log in "$@" "$DIR"/m*/{log/run,start}.log "$DIR"/gateway*/gateway.log; do
        [ ! -r "$log" ] || logs+=("$log")
    done
    awk -f "$repo/deploy/trial/deaths.awk" "${logs[@]}" </dev/null
}
where_logs() { printf '%s' "$DIR/m*/log/"; }
# nap SECONDS: sleeps without forking, which keeps polling cheap, by reading from a pipe that never has data.
nap() {
    [ -n "${nap_pipe:-}" ] || exec {nap_pipe}<> <(:)
    read -r -t "$1" -u "$nap_pipe" || true
}
# wait_for SECONDS WHAT COMMAND...: retries the command every 0.2 s. On timeout, exits with an error that names WHAT.
# Tests multiply the timeout by WAIT_FACTOR.
wait_for() {
    local seconds=$(($1 * ${WAIT_FACTOR:-1})) what=$2 end
    shift 2
    end=$((EPOCHSECONDS + seconds))
    until "$@" >/dev/null 2>&1; do
        [ "$EPOCHSECONDS" -lt "$end" ] || {
            last_errors >&2 || true # finding none must not exit before the message
            fail "timed out after ${seconds} s: $what; see $(where_logs)"
        }
        nap 0.2
    done
}

# member_field m1 NAME...: prints fields of `status --json`, from the member's own row or else the top level. Uses awk
# because this is polled several times a second, and python3 takes ten times as long to start.
member_field() {
    admin "$1" --json status | awk -v RS='{' -v names="${*:2}" '
        function value(name,  text) {
            if (!match($0, "\"" name "\": ")) return ""
            text = substr($0, RSTART + RLENGTH)
            if (!sub(/^"/, "", text)) sub(/[],}].*/, "", text)
            sub(/".*/, "", text)
            return text
        }
        BEGIN { count = split(names, name, " ") }
        NR == 2 { own = value("name") }
        NR == 2 || (NR > 2 && value("name") == own) {
            for (i = 1; i <= count; i++) if (value(name[i]) != "") found[i] = value(name[i])
        }
        END {
            for (i = 1; i <= count; i++) printf "%s%s", found[i], i < count ? " " : "\n"
            exit NR < 2
        }'
}
member_is() { [ "$(member_field "$1" state 2>/dev/null)" = "$2" ]; }
in_role() { # in_role ROLE: prints the first member that reports this Raft role
    local m
    for m in $(members); do
        if [ "$(member_field "$m" role 2>/dev/null)" = "$1" ]; then
            printf '%s\n' "$m"
            return 0
        fi
    done
    return 1
}
leader() { in_role leader; }
