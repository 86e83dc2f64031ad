#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# borrow.sh NAME [ARCHITECTURE [DIRECTORY]]: downloads the packages that deploy/borrowed.txt lists under NAME, from
# any Debian release, and unpacks them in build/borrowed/DIRECTORY (default: NAME). It installs nothing, leaves apt's
# sources and lists unchanged, and skips what is already there.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/debian.sh
. "$repo/deploy/debian.sh"
[ $# -ge 1 ] || fail "usage: borrow.sh NAME [ARCHITECTURE [DIRECTORY]]; the names are in deploy/borrowed.txt"
name=$1
architecture=${2:-$(dpkg --print-architecture)}
rows=$(awk -v name="$name" -v architecture="$architecture" '$1 == name && $5 == architecture' "$repo/deploy/borrowed.txt")
[ -n "$rows" ] || fail "deploy/borrowed.txt has no package for '$name' on $architecture"

to=$repo/build/borrowed/${3:-$name}
mkdir -p "${to%/*}"
exec 9>"$to.lock"
flock 9 # two builds may begin at once
if [ "$(cat "$to/rows" 2>/dev/null)" = "$rows" ]; then
    touch "$to/rows" # make checks this timestamp
    exit 0
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # apt downloads as the user _apt
cd "$work"
mkdir tree
# shellcheck disable=SC2046 # each release must be a separate argument
private_apt_begin "$architecture" $(awk '{ print $2 }' <<<"$rows" | sort -u)
fetch() { private_apt "$name" "$@"; }
echo "fetching $(awk '{ print $3 " " $4 " of Debian " $2 }' <<<"$rows" | paste -sd, | sed 's/,/, /g')"
fetch update
while read -r _ _ package version _ sum; do
    fetch download "$package=$version"
    is=$(sha256sum "$package"_*.deb | cut -d' ' -f1)
    [ "$is" = "$sum" ] || fail "$package $version has the checksum $is, not $sum of deploy/borrowed.txt: it is not used"
    dpkg-deb -x "$package"_*.deb tree
done <<<"$rows"
echo "$rows" >tree/rows
rm -rf "$to"
mv tree "$to"
