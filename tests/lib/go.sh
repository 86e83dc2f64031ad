# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Puts a Go on the PATH that can download the toolchain which a module requires, as 1.21 and later do. Debian 12's is
# older, so if the machine has none, Debian 13's is unpacked in build/go-root.
# shellcheck source=deploy/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib.sh"
# shellcheck source=deploy/debian.sh
. "$repo/deploy/debian.sh"
GO_RELEASE=1.24

unpack_go() (
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    chmod 755 "$work" # apt downloads as another user
    cd "$work" || exit
    private_apt_begin "$(dpkg --print-architecture)" 13
    private_apt Go update
    private_apt Go download "golang-$GO_RELEASE"-{go,src}
    for package in *.deb; do dpkg-deb -x "$package" tree; done
    mkdir -p "$repo/build" && mv tree "$repo/build/go-root"
)
if [ -z "$(go env GOTOOLCHAIN 2>/dev/null)" ]; then
    "$repo/deploy/install.sh" go
    [ -d "$repo/build/go-root" ] || unpack_go
    export PATH=$repo/build/go-root/usr/lib/go-$GO_RELEASE/bin:$PATH GOTOOLCHAIN=auto
fi
