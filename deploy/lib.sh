# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers shared by up.sh, down.sh, status.sh and demo.sh. Reads DIR, BUILD and BIN.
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

say() { printf '%s\n' "$*"; }
fail() { printf 'error: %s\n' "$*" >&2; exit 1; }

# A launcher that root starts requires these users.
add_users() {
    local user
    [ "$EUID" -eq 0 ] || return 0
    for user in ringkeep ringkeep-core; do
        id "$user" >/dev/null 2>&1 && continue
        say "adding the system user $user"
        # Two of these scripts may begin at once: then the other one has added it.
        useradd --system --no-create-home --shell /usr/sbin/nologin "$user" || id "$user" >/dev/null
    done
}

# Sets DOOR to the options that reach a member's admin socket.
admin_options() { ADMIN_OPTIONS=(--socket "$1/ctl/admin.sock"); }
# Runs an admin command at one member: admin m1 COMMAND ...
admin() {
    local ADMIN_OPTIONS
    admin_options "$1"
    shift
    (cd "$DIR" && "$BUILD/ringkeep" "${ADMIN_OPTIONS[@]}" --pins "$DIR/secrets/cores" "$@")
}

# Members of this directory, in order: m1 m2 ...
members() {
    find "$DIR" -maxdepth 1 -type d -name 'm[0-9]*' -printf '%f\n' 2>/dev/null | sort -V
}

# The launcher's pid where it runs, by its pid file and its command name.
member_pid() {
    local pid
    pid=$(cat "$DIR/$1/run.pid" 2>/dev/null) || return 1
    [ -n "$pid" ] && [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = ringkeep-run ] || return 1
    # A pid file of another day may name another directory's launcher.
    tr '\0' ' ' <"/proc/$pid/cmdline" | grep -q -- "--dir $DIR/$1 " || return 1
    printf '%s\n' "$pid"
}

# The member's daemon: the launcher's child of that name.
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
    awk -f "$repo/deploy/deaths.awk" "${logs[@]}" </dev/null
}
where_logs() { printf '%s' "$DIR/m*/log/"; }
# nap SECONDS: sleep without a process; waits ask several times a second. Nobody writes into the pipe.
nap() {
    [ -n "${nap_pipe:-}" ] || exec {nap_pipe}<> <(:)
    read -r -t "$1" -u "$nap_pipe" || true
}
# wait_for SECONDS WHAT COMMAND...: retries every 0.2 s, and prints what it is waiting for. Tests multiply the
# timeout by WAIT_FACTOR.
wait_for() {
    local seconds=$(($1 * ${WAIT_FACTOR:-1})) what=$2 end
    shift 2
    end=$((EPOCHSECONDS + seconds))
    until "$@" >/dev/null 2>&1; do
        [ "$EPOCHSECONDS" -lt "$end" ] || {
            last_errors >&2 || true # none is no reason to end without words
            fail "timed out after ${seconds} s: $what; see $(where_logs)"
        }
        nap 0.2
    done
}

# member_field m1 NAME...: of the member's own row in `status --json`, or of what stands before the
# rows. By awk: waits ask several times a second, and python3 takes ten times as long to begin.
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
in_role() { # in_role leader: the first member that says so of itself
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
