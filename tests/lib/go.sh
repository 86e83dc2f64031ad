# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Decides which Go builds the tests' programs, and with which flags. Every script that runs Go calls use_go first.
# shellcheck source=deploy/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
GO_MINOR=27                  # as in the go.mod files
GO_DOWNLOAD=go1.$GO_MINOR.3  # the toolchain for a machine that has no such Go
GO_FIRST_DOWNLOADER_MINOR=21 # the first Go that can download a toolchain; Debian 12's is older
GO_OF_DEBIAN_13=1.24
unset GOROOT # each Go that is tried must find its own

# find_go MINOR: prints the root of the first Go on the PATH that is release 1.MINOR or later. Needs no network.
find_go() {
    local go
    while read -r go; do
        [[ $(cd / && GOTOOLCHAIN=local "$go" env GOVERSION 2>/dev/null) =~ ^go1\.([0-9]+)\. ]] || continue
        [ "${BASH_REMATCH[1]}" -ge "$1" ] || continue
        (cd / && GOTOOLCHAIN=local "$go" env GOROOT)
        return
    done < <(type -ap go)
    return 1
}

unpack_go() (
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    chmod 755 "$work" # apt downloads as another user
    cd "$work" || exit
    private_apt_begin "$(dpkg --print-architecture)" 13
    private_apt Go update
    private_apt Go download "golang-$GO_OF_DEBIAN_13"-{go,src}
    for package in *.deb; do dpkg-deb -x "$package" tree; done
    mkdir -p "$repo/build"
    mv -T tree "$repo/build/go-root" || [ -d "$repo/build/go-root" ] # a concurrent build may have been first
)

# Puts the required Go first on the PATH. If the machine has none, an older Go downloads it from the module proxy into the
# module cache, whatever GOTOOLCHAIN says. If no Go here can do that, Debian 13's is unpacked in build/go-root.
use_go() {
    local root
    if ! root=$(find_go "$GO_MINOR"); then
        "$repo/deploy/install.sh" go
        if ! root=$(find_go "$GO_FIRST_DOWNLOADER_MINOR"); then
            [ -d "$repo/build/go-root" ] || unpack_go
            root=$repo/build/go-root/usr/lib/go-$GO_OF_DEBIAN_13
        fi
        root=$(cd / && GOTOOLCHAIN=$GO_DOWNLOAD "$root/bin/go" env GOROOT) ||
            fail "cannot download $GO_DOWNLOAD; allow access to Go modules, or put Go 1.$GO_MINOR on the PATH"
    fi
    export PATH=$root/bin:$PATH GOTOOLCHAIN=local
}

# For programs with large libraries, which take far longer to optimize than to test.
# shellcheck disable=SC2034 # the build scripts read it
GO_UNOPTIMIZED=(-gcflags=all='-N -l' -ldflags='-s -w')
# go_build DIRECTORY PROGRAM [FLAG...]: builds a directory of the checkout at an absolute path. CGO=1 allows C.
go_build() {
    CGO_ENABLED=${CGO:-0} go build -C "$repo/$1" -mod=readonly -buildvcs=false "${@:3}" -o "$2" . ||
        fail "cannot build $1: it needs ${CGO:+a C compiler and }access to Go modules"
}
