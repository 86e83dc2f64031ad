# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # tests/lib/release_root.sh sets these variables
# Starts test machines with systemd-nspawn, each a minimal Debian with systemd as init. Source after release_root.sh.
# The machines share one root file system, and their writes are discarded when they stop. A private network with no
# outside route connects them.
RELEASE_ROOTS=$RELEASE_ROOTS/bare # separate from the roots that have a compiler
SERVICE_NET=${SERVICE_NET:-10.77.0}
machine_lead() { cat "$DIR/$1.lead"; }

# Prints why test machines cannot run here, or nothing if they can.
service_unavailable_reason() {
    local why
    why=$(release_unavailable_reason)
    if [ -n "$why" ]; then
        echo "$why"
    elif ! command -v systemd-nspawn >/dev/null; then
        echo "there is no systemd-nspawn"
    elif ! ip link show type bridge >/dev/null 2>&1; then
        echo "there is no ip command, or no bridge can be made"
    fi
}

# service_root RELEASE PACKAGE...: creates a root with systemd, and downloads the packages' dependencies and
# $SERVICE_MORE into its apt cache. The root is reused while that list is unchanged.
service_root() {
    local release=$1
    shift
    (release_make "$release") || return 1
    local root=$RELEASE_ROOTS/$release needs
    needs=$(for p in "$@"; do dpkg-deb -f "$p" Depends; done | tr ',' '\n' | sed 's/([^)]*)//g; s/ //g' | grep -v '^ringkeep' | sort -u | tr '\n' ' ')${SERVICE_MORE:-}
    [ "$(cat "$root/service-root" 2>/dev/null)" = "$needs" ] && return 0
    # shellcheck disable=SC2086
    in_release "$release" sh -c 'apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends systemd systemd-sysv && apt-get satisfy -y -qq --download-only --no-install-recommends "$@"' sh $needs >"$root.service.log" 2>&1 ||
        { tail -n 3 "$root.service.log"; return 1; }
    echo "$needs" >"$root/service-root"
}

service_net() {
    ip link add ringkeep0 type bridge && ip link set ringkeep0 up
}

# machine_up RELEASE NAME N [NSPAWN_OPTION...]: boots a machine with the address $SERVICE_NET.N.
machine_up() {
    local release=$1 name=$2 number=$3 init=() group
    shift 3
    # Debian 13's systemd needs these options on a host with cgroup v1.
    [ -e /sys/fs/cgroup/cgroup.controllers ] || init=(SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1 systemd.unified_cgroup_hierarchy=0)
    (
        for group in $(machine_groups "$name"); do mkdir "$group" && echo "$BASHPID" >"$group/cgroup.procs"; done
        exec systemd-nspawn --quiet --register=no --keep-unit --volatile=overlay --hostname="$name" --machine="$name" --network-bridge=ringkeep0 --capability=CAP_IPC_LOCK \
            --directory="$RELEASE_ROOTS/$release" --console=pipe "$@" --boot "${init[@]}"
    ) </dev/null >"$DIR/$name.console" 2>&1 &
    echo $! >"$DIR/$name.pid"
    wait_ok 30 "$name begins" machine_find "$name" || return 1
    machine_net "$name" ip addr add "$SERVICE_NET.$number/24" dev host0 && machine_net "$name" ip link set host0 up || return 1
    wait_ok 60 "$name runs" machine_runs "$name"
}
# Prints the machine's own cgroup directories. Machines that shared a cgroup would stop each other's services.
machine_groups() {
    local top
    for top in /sys/fs/cgroup /sys/fs/cgroup/{systemd,unified}; do [ ! -w "$top/cgroup.procs" ] || echo "$top/$(basename "$DIR")-$1"; done
}
machine_find() { pgrep -P "$(cat "$DIR/$1.pid")" -x systemd >"$DIR/$1.lead"; }
machine_net() { # MACHINE COMMAND...: runs a host program in the machine's network namespace
    nsenter --target "$(machine_lead "$1")" --net "${@:2}"
}
machine_runs() { [[ $(on "$1" systemctl is-system-running) =~ running|degraded ]]; }

# on MACHINE COMMAND...: runs COMMAND in the machine as root.
on() {
    nsenter --target "$(machine_lead "$1")" --mount --uts --ipc --net --pid --cgroup --root --wdns=/root \
        env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive "${@:2}"
}
machine_down() {
    local pid group
    [ -s "$DIR/$1.lead" ] || return 0
    pid=$(cat "$DIR/$1.pid")
    on "$1" timeout 20 journalctl -u ringkeep -o cat --no-pager 2>/dev/null | grep ' death of ' >>"${RINGKEEP_DEATH_LOG:-/dev/stderr}" || true
    kill -KILL "$(machine_lead "$1")" 2>/dev/null
    while [ -e "/proc/$pid" ] && [ "$(awk '{ print $3 }' "/proc/$pid/stat" 2>/dev/null)" != Z ]; do sleep 0.1; done
    for group in $(machine_groups "$1"); do find "$group" -depth -type d -exec rmdir {} + 2>/dev/null; done
    rm -f "$DIR/$1".{lead,pid}
}
