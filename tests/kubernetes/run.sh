#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make kubernetes-test`: builds the image with Docker, and runs scenario.py in private network, mount and process
# namespaces, with a temporary directory for podman's storage. IMAGE, RELEASED_IMAGE: use these Docker images for
# this tree and the last release. IPV6=yes: IPv6 pods.
# Arguments go to Python; -i gives a prompt after a failure, with the pods still running.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
# shellcheck source=tests/lib/release_build.sh
. "$repo/tests/lib/release_build.sh"
[ "$(id -u)" -eq 0 ] || fail "run this test as root"
IMAGE=${IMAGE:-$("$repo/deploy/compose/image.sh" | tail -n 1)}
RELEASED_IMAGE=${RELEASED_IMAGE:-$("$(release_build "$LAST_RELEASE" programs)/deploy/compose/image.sh" | tail -n 1)}
WORK=$(mktemp -d /tmp/ringkeep-kubernetes.XXXXXX)
export WORK RINGKEEP_TEST_BUILD=${RINGKEEP_TEST_BUILD:-$repo/build/dev}
finish() {
    local group
    for group in /sys/fs/cgroup/{,*/}"${WORK##*/}"; do
        [ ! -d "$group" ] || find "$group" -depth -type d -delete
    done
    rm -rf --one-file-system "$WORK"
}
trap finish EXIT
docker save -o "$WORK/image.tar" "$IMAGE"
docker save -o "$WORK/released.tar" "$RELEASED_IMAGE"
mkdir "$WORK/released"
git -C "$repo" archive "$LAST_RELEASE" VERSION deploy/helm | tar -xC "$WORK/released"
# The shell stays as process 1, which reaps podman's monitors.
timeout --foreground -s KILL 60m unshare --net --ipc --pid --mount-proc --kill-child bash -ec '
    mkdir "$WORK/lib"
    mount --bind "$WORK/lib" /var/lib
    mount -t tmpfs tmpfs /run
    mount -t tmpfs tmpfs /dev/shm
    python3 -Bu "$@" || exit' bash "$@" "$repo/tests/kubernetes/scenario.py"
