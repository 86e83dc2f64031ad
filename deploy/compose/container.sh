#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The entry point of deploy/Dockerfile. docs/operations/containers.md lists its volumes and variables.
#
#   NAME HOST [WORKERS]   runs the member NAME, reachable at the DNS name or IP address HOST; starts as root
#   --daemon NAME HOST    runs only its daemon, as an ordinary user
#   --core [WORKERS]      runs only its core, as another ordinary user
#   healthy               succeeds if the member is serving
set -eu
umask 022
programs=/usr/libexec/ringkeep
link=/run/ringkeep-link
mounted=${RINGKEEP_CONFIG:-/etc/ringkeep/ringkeepd.conf}
refuse() { printf 'error: %s\n' "$*" >&2; exit 2; }
usage() { refuse "usage: NAME HOST [WORKERS], e.g. m1 m1.example.com; or --daemon NAME HOST; or --core [WORKERS]"; }
need_volume() {
    mountpoint -q "$1" || refuse "mount a volume at $1"
    [ -w "$1" ] || refuse "user $(id -u) cannot write to $1: change the volume's owner, or set the pod's fsGroup"
}

# Sets `data` to a subdirectory, because the launcher must own its directory and root may own the volume.
use_volume() {
    [ "$(id -u)" -ne 0 ] || refuse "run --daemon as user 990 and --core as user 991, not as root"
    [ ! -e "$1/ringkeepd.conf" ] || refuse "$1 holds a member of the single-container mode: join a new member with empty volumes instead"
    need_volume "$1"
    data=$1/member
    mkdir -p "$data"
    [ "$(stat -c %u "$data")" = "$(id -u)" ] || refuse "another user owns $data: give the daemon and the core a volume each, and keep their users"
    sync "$1"
}

bracketed() { case $1 in \[*) printf %s "$1" ;; *:*) printf '[%s]' "$1" ;; *) printf %s "$1" ;; esac; }
read_mounted() {
    case $(od -An -N2 -tx1 "$mounted") in
    " ff fe" | " fe ff") iconv -f UTF-16 -t UTF-8 "$mounted" ;;
    *) sed '1s/^\xef\xbb\xbf//' "$mounted" ;;
    esac
}
has_line() { printf '%s\n' "$settings" | grep -qi "^[[:space:]]*$1"; }
add_lines() { settings=$(printf '%s\n' ${settings:+"$settings"} "$@"); }

# configure NAME HOST SOCKET: writes the configuration. Mounted settings come first, so that errors name their lines.
configure() {
    conf=$data/ringkeepd.conf settings="" any=0.0.0.0 host=$(bracketed "$2")
    note="# Written at each start from the mounted configuration."
    # A volume belongs to one member. Its addresses may change, and the member then announces them to its peers.
    if [ -s "$conf" ]; then
        held=$(sed -n '/^name = /{s///p;q}' "$conf")
        [ "$held" = "$1" ] || refuse "this volume holds the member '$held', not '$1'; give each member its own volume"
        grep -qxF "$note" "$conf" || settings=$(awk '/^\[/ { keep = $0 != "[member]" } keep' "$conf")
    fi
    if [ -e "$mounted" ] || [ -n "${RINGKEEP_CONFIG:-}" ]; then
        settings=$(read_mounted) || refuse "cannot read $mounted: mount a text file there that user $(id -u) may read"
        ! has_line '\[member]' || refuse "remove [member] from $mounted: the container's arguments set the name and addresses"
        ! has_line 'name *=' || refuse "remove 'name' from $mounted: the container's arguments set it"
        add_lines "$note"
    fi
    ! grep -qs . /proc/net/if_inet6 || any='[::]' # this also accepts IPv4
    has_line '\[bind]' || add_lines '[bind]' "client = $any:1792" "peer = $any:1793" "admin = $any:1795"
    has_line 'socket *=' || add_lines '[paths]' "socket = $3"
    add_lines '[member]' "name = $1" "client = $(bracketed "${RINGKEEP_CLIENT_HOST:-$2}"):1792" "peer = $host:1793" "admin = $host:1795"
    if [ "$(cat "$conf" 2>/dev/null)" != "$settings" ]; then
        printf '%s\n' "$settings" >"$conf.new"
        mv "$conf.new" "$conf"
    fi
}

# Sets `mtk` to the MTK's file, if it is apart from the state. The core fills an empty file at its first start.
find_mtk() {
    mtk=${RINGKEEP_MTK_FILE:-}
    if [ -n "$mtk" ]; then
        [ -f "$mtk" ] || refuse "RINGKEEP_MTK_FILE names $mtk, which is not a file: mount the member's MTK there"
    elif mountpoint -q /var/lib/ringkeep-mtk; then
        mtk=/var/lib/ringkeep-mtk/mtk
        if [ ! -e "$mtk" ]; then
            [ ! -s "$data/core/state.0" ] && [ ! -s "$data/core/state.1" ] ||
                refuse "the core has state, but $mtk is missing: mount the volume with its MTK, or move $data/core/mtk there"
            need_volume "${mtk%/*}"
            (umask 077 && : >"$mtk")
            sync "${mtk%/*}"
        fi
    fi
}

launch() {
    case ${RINGKEEP_ALLOW_SWAP:-no} in
    yes) set -- "$@" --allow-swap ;;
    no) ;;
    *) refuse "RINGKEEP_ALLOW_SWAP must be yes or no" ;;
    esac
    exec $programs/ringkeep-run --dir "$data" --bin $programs --log - --on-failure "${RINGKEEP_ON_FAILURE:-exit}" "$@"
}

case ${1:-} in
healthy)
    # Use the admin socket as the daemon's user, because root in this container cannot override file permissions.
    [ "$(id -u)" -ne 0 ] || exec setpriv --reuid=ringkeep --regid=ringkeep --clear-groups "$0" healthy
    ringkeep status --verbose | grep -q "^state  *authorized$"
    ;;
--core)
    [ $# -le 2 ] || usage
    use_volume /var/lib/ringkeep-core
    need_volume $link
    find_mtk
    launch --only core --link $link/core.sock --user "${RINGKEEP_DAEMON_USER:-ringkeep}" --workers "${2:-auto}" ${mtk:+--mtk "$mtk"}
    ;;
--daemon)
    [ $# -eq 3 ] || usage
    use_volume /var/lib/ringkeep-daemon
    mountpoint -q $link || refuse "mount the volume that the core's container has at $link"
    [ -w /run/ringkeep ] || need_volume /run/ringkeep
    [ ! -L /run/ringkeep/admin.sock ] || rm /run/ringkeep/admin.sock # an engine copied the image's link
    configure "$2" "$3" /run/ringkeep/admin.sock
    launch --only daemon --link $link/core.sock --core-user "${RINGKEEP_CORE_USER:-ringkeep-core}"
    ;;
--*) usage ;;
*)
    [ $# -ge 2 ] || usage
    data=/var/lib/ringkeep
    ! mountpoint -q /var/lib/ringkeep-mtk || [ -n "${RINGKEEP_MTK_FILE:-}" ] ||
        refuse "with one container, set RINGKEEP_MTK_FILE to a file of user 991, which is empty for a new member"
    configure "$1" "$2" ctl/admin.sock
    find_mtk
    launch --workers "${3:-auto}" ${mtk:+--mtk "$mtk"}
    ;;
esac
