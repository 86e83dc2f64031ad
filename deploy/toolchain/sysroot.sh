#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sysroot.sh ARCHITECTURE: unpacks the libraries that the build needs, for another processor and this Debian release,
# in build/sysroot/ARCHITECTURE. It installs nothing, adds no architecture to dpkg, and skips a complete sysroot.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
[[ $# -eq 1 && $1 =~ ^[a-z0-9]+$ ]] || fail "usage: sysroot.sh ARCHITECTURE"
release=$(debian_release) to=$repo/build/sysroot/$1
mapfile -t packages < <(awk -v release="$release" \
    '($1 == "sysroot" || $1 == "build" && $2 ~ /^lib/) && ($3 == "" || $3 == release) { print $2 }' "$repo/deploy/toolchain/packages.txt")
mkdir -p "${to%/*}"
exec 9>"$to.lock"
flock 9
[ "$(cat "$to/packages" 2>/dev/null)" != "$release ${packages[*]}" ] || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # apt downloads as the user _apt
cd "$work"
echo "fetching the $1 libraries of Debian $release"
private_apt_begin "$1" "$release"
private_apt "the $1 libraries" update
private_apt "the $1 libraries" install --download-only --no-install-recommends -o Debug::NoLocking=1 "${packages[@]}"
mkdir -p tree/usr/lib
ln -s usr/lib tree/lib
for package in cache/archives/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -x -C tree --keep-directory-symlink --exclude=./usr/share
done
# An absolute link would lead to this machine's files.
find tree/usr/lib -type l -lname '/*' | while read -r link; do ln -sfnr "tree$(readlink "$link")" "$link"; done
echo "$release ${packages[*]}" >tree/packages
rm -rf "$to"
mv tree "$to"
