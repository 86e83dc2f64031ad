# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # deploy/lib.sh sets repo
# Installs another Debian release into a directory, for building and testing there. Source after deploy/lib.sh.
# debootstrap creates it once under RELEASE_ROOTS, and `make clean` does not remove it.
RELEASE_ROOTS=$(realpath -m "${RELEASE_ROOTS:-/var/cache/ringkeep}")
RELEASE_BASES=$RELEASE_ROOTS/minimal
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
PATH=$PATH:/usr/sbin:/sbin

# Prints why a Debian root cannot be created here, or nothing if it can.
release_unavailable_reason() {
    if [ -e /release-root ]; then
        echo "this is such a root itself"
    elif [ "$(id -u)" -ne 0 ]; then
        echo "only root can change its root"
    elif ! command -v debootstrap >/dev/null; then
        echo "there is no debootstrap"
    elif ! unshare --mount true 2>/dev/null; then
        echo "no mount namespace can be made here"
    fi
}

# release_remove 13: deletes the root. Refuses while anything is mounted in it, which could be the host's /dev.
release_remove() {
    local root=$RELEASE_ROOTS/$1
    if awk -v root="$root" '$5 == root || index($5, root "/") == 1 { found = 1 } END { exit !found }' /proc/self/mountinfo; then
        fail "something is mounted at or below $root; unmount it, then remove the folder"
    fi
    rm -rf --one-file-system -- "$root"
}

# Prints the supported Debian release that this machine does not run.
other_release() { if [ "$(debian_release)" = 12 ]; then echo 13; else echo 12; fi; }

# release_bootstrap 13: creates the minimal installation of which every root of that release is a copy.
release_bootstrap() (
    local RELEASE_ROOTS=$RELEASE_BASES root=$RELEASE_BASES/$1 name mirror proxy
    mkdir -p "$RELEASE_BASES"
    exec 8>"$root.lock"
    flock 8
    [ ! -e "$root/bootstrapped" ] || return 0
    release_remove "$1"
    name=$(debian_name "$1") && mirror=$(debian_mirror) || return 1
    proxy=$(apt_proxy)
    echo "installing a minimal Debian $1 in $root, once"
    # These roots are disposable, so dpkg need not sync each file.
    mkdir -p "$root/etc/dpkg/dpkg.cfg.d" && echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/disposable"
    # A private mount namespace keeps debootstrap from leaving mounts behind.
    unshare --mount env ${proxy:+"http_proxy=$proxy"} debootstrap --variant=minbase "$name" "$root" "$mirror" >"$root.log" 2>&1 ||
        fail "debootstrap could not install Debian $1 from $mirror: $(tail -n 1 "$root.log")"
    # Copy the host's apt settings, so that apt in the root can reach the mirror.
    apt-config dump | grep -E '^Acquire::' | grep -vE '^Acquire::(IndexTargets|Languages|Changelogs)' >"$root/etc/apt/apt.conf.d/99machine"
    cp -a /etc/apt/auth.conf* "$root/etc/apt/" 2>/dev/null || true
    touch "$root/bootstrapped"
)

# release_make 13: creates the root, unless the file /release-root marks it as complete.
release_make() (
    local root=$RELEASE_ROOTS/$1
    mkdir -p "$RELEASE_ROOTS"
    exec 8>"$root.lock"
    flock 8
    [ ! -e "$root/release-root" ] || return 0
    release_remove "$1"
    release_bootstrap "$1" && cp -a "$RELEASE_BASES/$1" "$root" && touch "$root/release-root"
)

# in_release 13 COMMAND...: runs COMMAND in that root, with this checkout at the same path, the root's own build
# directory, and the host's /tmp. The mounts are private to the command and disappear when it exits.
in_release() {
    local root=$RELEASE_ROOTS/$1
    shift
    cp -L /etc/resolv.conf /etc/hosts "$root/etc/"
    mkdir -p "$repo/build" "$root/build"
    # shellcheck disable=SC2016
    unshare --mount -- bash -euc '
        root=$1 repo=$2
        shift 2
        mount --bind "$root" "$root" # programs that mount need / to be a mount point
        mount -t proc proc "$root/proc"
        for folder in /sys /dev /tmp "$repo"; do
            mkdir -p "$root$folder"
            mount --rbind "$folder" "$root$folder"
        done
        mount --bind "$root/build" "$root$repo/build"
        exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 chroot "$root" "$@"
    ' bash "$root" "$repo" "$@"
}
