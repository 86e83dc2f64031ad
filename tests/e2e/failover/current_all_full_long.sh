#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keys keep working when all disks are full at once, even after the members have lost their leader.
if [ -z "${OWN_MOUNTS:-}" ]; then
    unshare -m true 2>/dev/null || { echo "skip full members: their disks need a mount namespace"; exit 0; }
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
end_all() { local code=$?; "$here/deploy/down.sh" >/dev/null 2>&1; umount -l "$DIR"/m{1,2,3}; return "$code"; }
trap 'end_all; e2e_end' EXIT
for m in m1 m2 m3; do mkdir "$DIR/$m" && mount -t tmpfs -o size=200m,mode=755 none "$DIR/$m" || exit 1; done
with_rest
t "a cluster of three is up" up
clients_at m1 m3
worker first "$(at m1)"
worker third "$(at m3)"
shared() { ask first make kept && says third True find kept; }
t "both applications have a key" shared

fill() { fallocate -l $(($(df -B1 --output=avail "$DIR/$1" | tail -n 1) - 8388608)) "$DIR/$1/filler"; }
is_full() { admin m1 --json member show "$1" | grep -qi '"disk": *"full'; }
for m in m1 m2 m3; do t "the disk of $m fills up" fill "$m"; done
for m in m1 m2 m3; do t "$m notices that" wait_ok 20 "the full disk" is_full "$m"; done
keep_signing() { # SECONDS
    local end=$((SECONDS + $1))
    while ((SECONDS < end)); do says first True signs kept && says third True signs kept && sleep 0.2 || return; done
}
t "the key keeps signing" keep_signing 5

for leading in m1 m2 m3; do [ "$(member_field "$leading" role)" != leader ] || break; done
t "the leader stops" stop_member "$leading"
t "the key signs although no leader can commit" keep_signing 8
t "a search is answered" says third False find absent
e2e_finish
