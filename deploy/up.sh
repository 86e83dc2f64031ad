#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make up`: starts a cluster of MEMBERS members on loopback, with a client and the keyring `demo`. When run again,
# it starts and authorizes the members that are down; it never recreates the cluster.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/trial/steps.sh
. "$(dirname "$0")/trial/steps.sh"
MEMBERS=${MEMBERS:-3}
BASE=${BASE:-0} # added to every port, so that two clusters can run side by side
[ ! -e "$DIR/compose.env" ] || fail "$DIR holds a cluster of make compose-up; give another DIR"
[[ $MEMBERS =~ ^[1-9]$ ]] || fail "MEMBERS is a number from 1 to 9, not '$MEMBERS'"

if [ -n "$SWAP_OPTION" ]; then
    echo "warning: you may lock only $(ulimit -Hl) KiB of memory, so keys may be written to swap;" \
        "for real keys, use 'sudo make up', and start a container with '--cap-add IPC_LOCK'"
fi
if [ "$(id -u)" -eq 0 ]; then
    add_users
else
    echo "not root: daemon and core share your uid, so the core is not isolated from the daemon"
fi

write_config() { # write_config m1 1
    local offset=$((10 * ($2 - 1) + BASE))
    mkdir -p "$DIR/$1"
    [ -f "$DIR/$1/ringkeepd.conf" ] || cat >"$DIR/$1/ringkeepd.conf" <<EOF
[member]
name = $1
client = 127.0.0.1:$((1792 + offset))
peer = 127.0.0.1:$((1793 + offset))
admin = 127.0.0.1:$((1795 + offset))
[paths]
socket = ctl/admin.sock
EOF
    chmod a+r "$DIR/$1/ringkeepd.conf" # the daemon's user must read it, whatever the umask
}

# The daemon's user may be unable to reach the build directory, so each member gets its own `ringkeep`.
add_console() { # add_console m1 1
    local pid
    install -m 755 "$BUILD/ringkeep" "$DIR/$1/ringkeep"
    grep -q '^\[console]' "$DIR/$1/ringkeepd.conf" && return
    printf '[console]\nlisten = 127.0.0.1:%s\ncommand = ./ringkeep\n' $((1790 + 10 * ($2 - 1) + BASE)) >>"$DIR/$1/ringkeepd.conf"
    if pid=$(member_pid "$1"); then kill -HUP "$pid"; fi
}

keep_size
make_secrets "$MEMBERS"
for i in $(seq 1 "$MEMBERS"); do
    write_config "m$i" "$i"
    [ "${CONSOLE:-0}" = 0 ] || add_console "m$i" "$i"
    member_pid "m$i" >/dev/null && continue
    rm -f "$DIR/m$i/run.pid"
    start_member "m$i"
done
serve
print_summary ""
if [ "${CONSOLE:-0}" != 0 ] && link=$(admin m1 console | grep -o 'http[^ ]*#link=[0-9a-f]*'); then
    printf '\nThe web console is at %s\n  sign in        %s\n' "${link%#*}" "$link"
    echo "  another link   $(quoted "$BUILD/ringkeep") --socket $(quoted "$DIR/m1/ctl/admin.sock") console"
fi
