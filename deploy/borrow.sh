#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# borrow.sh NAME [ARCHITECTURE [DIRECTORY]]: unpacks the Debian packages that deploy/borrowed.txt lists under NAME in
# build/borrowed/DIRECTORY (default: NAME). It installs nothing, and skips what is already there.
#
# Packages come from the directory BORROW_FROM (default: `borrowed`, which the source archive has), or else from a
# mirror, and must have the listed checksum. If the mirror has dropped a listed version, Debian's signature on the
# release's index verifies its update instead. The subdirectory `packages` keeps the files and their actual rows.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/debian.sh
. "$repo/deploy/debian.sh"
DOWNLOAD_TIMEOUT_S=300
[ $# -ge 1 ] || fail "usage: borrow.sh NAME [ARCHITECTURE [DIRECTORY]]; the names are in deploy/borrowed.txt"
name=$1
architecture=${2:-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')}
rows=$(awk -v name="$name" -v architecture="$architecture" '$1 == name && $5 == architecture' "$repo/deploy/borrowed.txt")
[ -n "$rows" ] || fail "deploy/borrowed.txt has no package for '$name' on $architecture"
stamp=$(cut -d' ' -f1-6 <<<"$rows") # builds of earlier releases reuse the directory if it has their six columns

to=$repo/build/borrowed/${3:-$name}
mkdir -p "${to%/*}"
exec 9>"$to.lock"
flock 9 # two builds may begin at once
if [ "$(cat "$to/rows" 2>/dev/null)" = "$stamp" ]; then
    touch "$to/rows" # make checks this timestamp
    exit 0
fi

checksum() { sha256sum <"$1" | cut -d' ' -f1; }
file_name() { echo "${package}_${version#*:}_$architecture.deb"; }

download() { # download URL: writes package.deb. apt comes first, because it knows this machine's proxies and passwords.
    if has_apt; then
        timeout $DOWNLOAD_TIMEOUT_S /usr/lib/apt/apt-helper download-file "$1" "$PWD/package.deb"
    else
        curl -fsSL --max-time $DOWNLOAD_TIMEOUT_S -o package.deb "$1"
    fi >log 2>&1 </dev/null
}

# Writes the version in the signed index to package.deb. If that is an update, sets `version` and `sum` to it.
download_current() {
    local current
    has_apt || fail "cannot download $(file_name) from $mirror ($(tail -n 1 log)), and verifying an update of it needs apt"
    if [ ! -e sources ]; then
        # shellcheck disable=SC2046 # each release must be a separate argument
        private_apt_begin "$architecture" $(cut -d' ' -f2 <<<"$rows" | sort -u)
        private_apt "$name" update
    fi
    private_apt "$name" download "$package"
    mv "$package"_*.deb package.deb
    current=$(dpkg-deb -f package.deb Version)
    [ "$current" != "$version" ] || return 0
    [[ $current == "${series:-$version}"* ]] && dpkg --compare-versions "$current" gt "$version" ||
        fail "$mirror has $package $current, which is not a compatible update of $version"
    echo "using $package $current, which replaces $version; Debian's signature is valid"
    version=$current sum=$(checksum package.deb)
}

obtain() { # writes package.deb
    local path
    path=pool/main/$pool/$(file_name)
    rm -f package.deb
    if [ -n "$from" ]; then
        [ -f "$from/$(file_name)" ] || fail "$from lacks $(file_name); copy it there from the source archive, or from $path of a Debian mirror"
        cp "$from/$(file_name)" package.deb
    else
        echo "fetching $package $version of Debian $release"
        mirror=$(debian_mirror)
        download "$mirror/${path//+/%2b}" || download_current
    fi
}

finish() {
    [ $? -eq 0 ] || [ -n "$from" ] || echo "To build without a mirror, use the source archive, or set BORROW_FROM=DIRECTORY." >&2
    rm -rf "$work"
}

from=${BORROW_FROM:+$(realpath -m -- "$BORROW_FROM")}
[ -n "$from" ] || [ ! -d "$repo/borrowed" ] || from=$repo/borrowed
[ -z "${DEBIAN_KEYRING:-}" ] || DEBIAN_KEYRING=$(realpath -e -- "$DEBIAN_KEYRING")
work=$(mktemp -d)
trap finish EXIT
chmod 755 "$work" # apt downloads as the user _apt
cd "$work"
mkdir -p tree/packages
while read -r _ release package version _ sum pool series; do
    obtain
    is=$(checksum package.deb)
    [ "$is" = "$sum" ] || fail "$package $version has the checksum $is, not $sum of deploy/borrowed.txt: it is not used"
    data=$(ar t package.deb | grep '^data\.tar')
    ar x package.deb "$data"
    tar -xmf "$data" --no-same-owner -C tree # new timestamps make the library's users recompile
    cp package.deb "tree/packages/$(file_name)"
    echo "$name $release $package $version $architecture $sum $pool $series" >>tree/packages/rows
done <<<"$rows"
rm -rf "$to"
mv tree "$to"
echo "$stamp" >"$to/rows"
