#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures the longest P-256 signature while a member or the name server is silent, and moves all members.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m -n true 2>/dev/null; then
        echo "skip silent members: needs root and namespaces"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m -n --propagation private bash "$0" "$@"
fi
ip link set lo up
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ca.sh
. "$here/tests/lib/ca.sh"
# shellcheck source=tests/lib/running.sh
. "$here/tests/lib/running.sh"
printf '127.0.0.2%s m%s.test\n' 1 1 2 2 3 3 >hosts
echo 'hosts: files dns' >nsswitch.conf
echo 'nameserver 127.0.0.1' >resolv.conf
for f in hosts nsswitch.conf resolv.conf; do chmod 644 $f && mount --bind $f /etc/$f || exit 1; done
all_serve() { admin m1 status | grep '3 of 3 members serve' && all_authorized; }
serving() { wait_ok 20 "three members" all_serve; }
while_silent() { # MEMBER COMMAND...: pauses the daemon; the kernel still accepts its connections
    local pid code
    pid=$(daemon_pid "$1") && kill -STOP "$pid" || return 1
    "${@:2}"
    code=$?
    kill -CONT "$pid" && serving && return $code
}
check_waits() {
    local max
    max=$(sort -n waits | tail -n 1) && rm waits
    echo "# $1: the longest signature took $max ms"
    t "$1: no signature takes over 2 s" test "$max" -le 2000
}
measure() { # measure CLIENT TITLE
    app_start "$1"
    for m in m1 m2 m3; do t "$2: no call fails while $m is silent" while_silent $m app_signs 8; done
    check_waits "$2"
}
move() { # move MEMBER ADDRESS BOUND_ADDRESS
    stop_member "$1" && sed -i "/^\[bind]/,\$d; s/^client = .*/client = $2/" "$1/ringkeepd.conf" &&
        printf '[bind]\nclient = %s\n' "$3" >>"$1/ringkeepd.conf" && start_member "$1" 7>&- && serving && app_signs 15
}
port() { echo $((BASE + 1782 + 10 * $1)); }

t "a cluster of three is up" up
t "a key is generated" new_key
balancer_start "$(port 1)" "$(port 2)" "$(port 3)"
measure client direct
measure balanced "behind a balancer"
t "a new process signs through the balancer while a member is silent" while_silent m2 signs balanced
for i in 1 2 3; do t "m$i advertises the balancer" move m$i "127.0.0.1:$(port 10)" "127.0.0.1:$(port $i)"; done
rm waits && sed -i '/^discovery/d' balanced/ringkeep.conf
measure balanced "with an advertised balancer"

app_start client
for i in 1 2 3; do t "an application follows m$i to a new address" move m$i "m$i.test:$(port $i)" "127.0.0.2$i:$(port $i)"; done
t "a new process signs after all members have moved" signs client

python3 -c 'import signal, socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("127.0.0.1", 53)); signal.pause()' 7>&- &
servers+=($!)
rm waits && : >hosts
for m in m1 m2; do
    t "$m stops while the name server is silent" stop_member $m
    t "no call fails while a member is down and the name server is silent" app_signs 25
    start_member $m 7>&-
    t "$m returns" serving
done
# The application makes no call while members return, so it takes the only serving member for down too.
for others in "m1 m2" "m2 m3" "m3 m1"; do
    for m in $others; do t "$m stops" stop_member "$m"; done
    t "no call fails at the member that has returned" app_signs 5
    for m in $others; do start_member "$m" 7>&-; done
    t "they return" serving
done
check_waits "with a silent name server"
e2e_finish
