# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034 # the callers read `dist`
# Gives a script of this directory a disposable Debian 12 root that has only the essential packages.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
DEADLINE_S=1800
dist=$here/build/dist
RELEASE_ROOTS=$RELEASE_ROOTS/dist-$(basename "$0" .sh)
root_release=12
root=$RELEASE_ROOTS/$root_release
cd "$DIR" || exit 1

root_begin() {
    local why
    why=$(release_unavailable_reason)
    [ -z "$why" ] || fail "cannot create a Debian $root_release root: $why"
    release_remove "$root_release"
    release_make "$root_release" && in_release "$root_release" apt-get update -qq || fail "cannot create $root"
}
root_finish() {
    [ -n "${KEEP:-}" ] || release_remove "$root_release"
    e2e_finish
}
root_install() { in_release "$root_release" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"; }

# offline COMMAND...: runs it in the root, with only a loopback network, and ends whatever it leaves running.
offline() {
    # shellcheck disable=SC2016
    timeout -k 10 $DEADLINE_S unshare --net --mount --pid --kill-child bash -ec '
        ip link set lo up
        mount --bind "$0" "$0"
        mount -t proc proc "$0/proc"
        mount --rbind /dev "$0/dev"
        env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/tmp WAIT_FACTOR="$WAIT_FACTOR" chroot "$0" "$@"
        exit # keeps this shell as process 1, which reaps orphans
    ' "$root" "$@" </dev/null
}
unpack() { mkdir -p "$2" && tar -xf "$1" -C "$2" --strip-components=1; } # unpack ARCHIVE DIRECTORY
build_signer() { gcc -Wall -Wextra -Werror -rdynamic -I/usr/include/p11-kit-1 -o "$1" "$here/tests/dist/signer.c"; }

# Puts a signed functionality module at the top of the root.
prepare_module() {
    # shellcheck source=tests/lib/module.sh
    . "$here/tests/lib/module.sh"
    build_modules ascii && install -m 644 ascii.{wasm,rkm} publisher.pub "$root"
}
