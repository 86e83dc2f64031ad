#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs deploy/toolchain/borrow.sh with the real apt against a signed archive in a directory, whose package gets updates.
# Ubuntu and a system without apt are simulated in the root.
# shellcheck source=tests/dist/lib.sh
. "$(dirname "$0")/lib.sh"
root_begin
t "the root gets the tools that unpack and download" root_install binutils xz-utils curl dpkg-dev
mirror=$root/debian tree=$root/src
export GNUPGHOME=$DIR/gnupg
mkdir -p "$tree" package/DEBIAN
mkdir -m 700 "$GNUPGHOME"
cp -r "$here/deploy" "$tree"
for key in archive stranger; do gpg -q --batch --passphrase '' --quick-generate-key $key ed25519 sign never; done
gpg --export archive >"$root/usr/share/keyrings/debian-archive-keyring.gpg"
gpg --export stranger >"$root/stranger.gpg"

pack() { # pack VERSION CONTENT
    printf 'Package: thing\nVersion: %s\nArchitecture: amd64\nMaintainer: nobody <nobody@localhost>\nDescription: a thing\n' "$1" >package/DEBIAN/control
    echo "$2" >package/content
    dpkg-deb -Znone -b package "$mirror/pool/main/t/thing" >/dev/null
}
pack_source() ( # VERSION: the content comes from a patch of Debian's
    cd "$mirror/pool/main/t/thing" && mkdir -p thing/debian/patches && echo upstream >thing/content &&
        tar -czf "thing_${1%-*}.orig.tar.gz" thing/content || exit
    printf 'Source: thing\nMaintainer: nobody <nobody@localhost>\n\nPackage: thing\nArchitecture: any\n' >thing/debian/control
    printf 'thing (%s) trixie; urgency=low\n\n  * Release.\n\n -- nobody <nobody@localhost>  %s\n' "$1" "$(date -R)" >thing/debian/changelog
    printf -- '--- a/content\n+++ b/content\n@@ -1 +1 @@\n-upstream\n+%s\n' "$1" >thing/debian/patches/fix
    echo fix >thing/debian/patches/series
    dpkg-source -q --format='3.0 (quilt)' -b thing >/dev/null && rm -r thing
)
publish() ( # publish VERSION [KEY]: replaces the archive
    rm -rf "$mirror" && mkdir -p "$mirror"/{pool/main/t/thing,dists/trixie/main/{binary-amd64,source}} && pack "$1" "$1" && pack_source "$1" &&
        cd "$mirror" && dpkg-scanpackages pool >dists/trixie/main/binary-amd64/Packages 2>/dev/null &&
        dpkg-scansources pool >dists/trixie/main/source/Sources && cd dists/trixie || exit
    printf 'Codename: trixie\nDate: %s\nSHA256:\n' "$(date -Ru)" >Release
    for index in main/*/*; do echo " $(sha256sum "$index" | cut -c-64) $(stat -c '%s %n' "$index")"; done >>Release
    gpg -q -u "${2:-archive}" --clearsign -o InRelease Release
)
borrow() { rm -rf "$tree/build" && offline env DEBIAN_MIRROR=file:///debian "$@" /src/deploy/toolchain/borrow.sh thing "${kind:-amd64}"; }
gets() { borrow "${@:2}" && is "$(<"$tree/build/borrowed/thing/${kind:+thing/}content")" "$1"; }
refuses() { refused_text 1 "$1" borrow "${@:2}" && test ! -e "$tree/build/borrowed/thing"; }
of_source() { kind=source "$@"; }

listed=2.0+dfsg~1-2 update=2.0+dfsg~1-2+deb13u1
publish $listed
cp -r "$mirror" "$root/original"
echo "thing 13 thing $listed amd64 $(sha256sum "$mirror"/pool/main/t/thing/*.deb | cut -c-64) t/thing 2." >"$tree/deploy/toolchain/borrowed.txt"
echo "thing 13 thing $listed source $(sha256sum "$mirror"/pool/main/t/thing/*.dsc | cut -c-64) t/thing 2." >>"$tree/deploy/toolchain/borrowed.txt"
t "the listed version needs no signature" gets $listed DEBIAN_KEYRING=/stranger.gpg
t "source: the listed version is unpacked with its patches" of_source gets $listed DEBIAN_KEYRING=/stranger.gpg
t "source: a directory replaces the mirror" of_source gets $listed DEBIAN_MIRROR= BORROW_FROM=/original/pool/main/t/thing
truncate -s +1 "$mirror"/pool/main/t/thing/*.orig.*
t "source: a changed archive is refused" of_source refuses "orig.tar.gz has the checksum"
truncate -s +1 "$mirror"/pool/main/t/thing/*.dsc
t "source: a changed .dsc file is refused" of_source refuses "of deploy/toolchain/borrowed.txt"
publish $update
t "source: a signed update replaces the listed version" of_source gets $update
truncate -s -1 "$mirror"/pool/main/t/thing/*.debian.*
t "source: an update that differs from the index is refused" of_source refuses "could not fetch|has the checksum"
t "a signed update replaces a version that has left the archive" gets $update
t "the update is recorded for make dist" grep -F "$update amd64 $(sha256sum "$mirror"/pool/main/t/thing/*.deb | cut -c-64)" "$tree/build/borrowed/thing/packages/rows"
pack $update changed
t "an update that differs from the index is refused" refuses "could not fetch"
publish $update stranger
t "an update signed by another key is refused" refuses "cannot verify Debian's signature"
t "source: so is its source" of_source refuses "cannot verify Debian's signature"
t "DEBIAN_KEYRING names other keys" gets $update DEBIAN_KEYRING=/stranger.gpg
rm "$mirror/dists/trixie/InRelease"
printf '%s "true";\n' Acquire::AllowInsecureRepositories APT::Get::AllowUnauthenticated >"$root/etc/apt/apt.conf.d/insecure"
t "an unsigned update is refused, even if this machine's apt allows those" refuses "cannot verify Debian's signature"
publish 2.0+dfsg~1-1
t "an older version is refused" refuses "not a compatible update"
publish 3.0-1
t "another series is refused" refuses "not a compatible update"
t "source: another series is refused" of_source refuses "not a compatible update"
publish $update
cp -r "$mirror" "$root/second" && mv "$root"/second/dists/{trixie,bookworm}
sed s/trixie/bookworm/ "$mirror/dists/trixie/Release" | gpg -q -u archive --clearsign >"$root/second/dists/bookworm/InRelease"
sed -i 's/^thing 13/thing 12/' "$tree/deploy/toolchain/borrowed.txt"
t "a second mirror supplies a signed update of Debian 12" of_source gets $update DEBIAN_12_MIRROR=file:///second
t "a second mirror's update needs Debian's signature" of_source refuses "signature at file:///second" DEBIAN_12_MIRROR=file:///second DEBIAN_KEYRING=/stranger.gpg
sed -i 's/^thing 12/thing 13/' "$tree/deploy/toolchain/borrowed.txt"
gpgconf --kill gpg-agent

t "the root gets the templates that Ubuntu has" root_install python-apt-common
template=$root/usr/share/python-apt/templates/Debian.info
sed -i -E 's,https?://[^/]*,file://,' "$template"
printf 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"\n' >"$root/usr/lib/os-release"
echo 'deb file:///ubuntu noble main' >"$root/etc/apt/sources.list"
t "Ubuntu: the package comes from Debian's archive" gets $update DEBIAN_MIRROR=
rm "$template"
t "Ubuntu: without the templates, the error asks for a mirror" refuses "DEBIAN_MIRROR=URL" DEBIAN_MIRROR=
t "Ubuntu: install.sh adds Debian's keys and the templates" refused_text 1 "installing with apt: .*python-apt-common" \
    offline sh -c 'dpkg -r python-apt-common && /src/deploy/install.sh build'

rm -r "$root"/usr/bin/{apt,dpkg}* "$root/usr/lib/apt"
t "without apt, the listed version is downloaded" gets $listed DEBIAN_MIRROR=file:///original
t "without apt, a source package is unpacked with its patches" of_source gets $listed DEBIAN_MIRROR=file:///original
t "without apt, an update is refused with the alternatives" refuses "source archive, or set BORROW_FROM"
t "without apt, a directory replaces the mirror" gets $listed DEBIAN_MIRROR= BORROW_FROM=original/pool/main/t/thing
root_finish
