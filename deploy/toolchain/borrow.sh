#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# borrow.sh NAME [ARCHITECTURE [DIRECTORY]]: unpacks the Debian packages that deploy/toolchain/borrowed.txt lists under NAME in
# build/borrowed/DIRECTORY (default: NAME). It installs nothing, and skips what is already there.
#
# Packages come from the directory BORROW_FROM (default: `borrowed`, which the source archive has), or else from a
# mirror, and must have the listed checksum. If the mirror has dropped a listed version, Debian's signature on the
# release's index verifies its update instead. The subdirectory `packages` keeps the files and their actual rows.
# DEBIAN_12_MIRROR names a second mirror, for the files of Debian 12 that the first one lacks.
#
# The ARCHITECTURE `source` selects source packages, which are unpacked with Debian's patches in subdirectories of their
# names. The listed checksum is that of the .dsc file, which holds those of the other files.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
DOWNLOAD_TIMEOUT_S=300
[ $# -ge 1 ] || fail "usage: borrow.sh NAME [ARCHITECTURE [DIRECTORY]]; the names are in deploy/toolchain/borrowed.txt"
name=$1
architecture=${2:-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')}
rows=$(awk -v name="$name" -v architecture="$architecture" '$1 == name && $5 == architecture' "$repo/deploy/toolchain/borrowed.txt")
[ -n "$rows" ] || fail "deploy/toolchain/borrowed.txt has no package for '$name' on $architecture"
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

# The two kinds of package differ only in these definitions. `file` is the one with the listed checksum.
if [ "$architecture" = source ]; then
    command -v patch >/dev/null || fail "unpacking a source package needs the command patch; install it"
    file=package.dsc suffix=.dsc apt_download=(source --download-only --only-source)
    file_version() { awk '$1 == "Version:" { print $2; exit }' $file; }
    parts() { awk '!/^ / { listed = $1 == "Checksums-Sha256:"; next } listed { print $1, $3 }' $file; }
    unpack() { # without dpkg-source, which other distributions lack
        local tree=tree/$package part fix
        mkdir "$tree"
        while read -r _ part; do
            case $part in
                *.asc) ;;
                *.orig.tar.*) tar -xf "$part" --no-same-owner --no-same-permissions -C "$tree" --strip-components=1 ;;
                *.debian.tar.*) tar -xf "$part" --no-same-owner --no-same-permissions -C "$tree" ;;
                *) fail "cannot unpack $package: $part is neither the upstream archive nor Debian's" ;;
            esac
        done < <(parts)
        while read -r fix _; do
            patch -d "$tree" -p1 -f -F0 --no-backup-if-mismatch <"$tree/debian/patches/$fix" >log 2>&1 ||
                fail "cannot apply Debian's patch $fix to $package: $(tail -n 1 log)"
        done < <(grep -sE '^\s*[^#[:space:]]' "$tree/debian/patches/series")
    }
else
    file=package.deb suffix=_$architecture.deb apt_download=(download)
    file_version() { dpkg-deb -f $file Version; }
    parts() { :; }
    unpack() {
        local data
        data=$(ar t $file | grep '^data\.tar')
        ar x $file "$data"
        tar -xmf "$data" --no-same-owner -C tree # new timestamps make the library's users recompile
    }
fi
file_name() { echo "${package}_${version#*:}$suffix"; }

verify() { # verify FILE CHECKSUM WHAT LIST
    local is
    is=$(checksum "$1")
    [ "$is" = "$2" ] || fail "$3 has the checksum $is, not $2 of $4: it is not used"
}

download() { # download URL FILE: apt comes first, because it knows this machine's proxies and passwords.
    if has_apt; then
        timeout $DOWNLOAD_TIMEOUT_S /usr/lib/apt/apt-helper download-file "$1" "$PWD/$2"
    else
        curl -fsSL --max-time $DOWNLOAD_TIMEOUT_S -o "$2" "$1"
    fi >log 2>&1 </dev/null
}

# Downloads the version in the signed index. If that is an update, sets `version` and `sum` to it.
download_current() {
    local current
    has_apt || fail "cannot download $(file_name) from $mirror ($(tail -n 1 log)), and verifying an update of it needs apt"
    if [ ! -e sources ]; then
        # shellcheck disable=SC2046 # each release must be a separate argument
        private_apt_begin "$architecture" $(cut -d' ' -f2 <<<"$rows" | sort -u)
        private_apt "$name" update
    fi
    private_apt "$name" "${apt_download[@]}" "$package"
    mv "$package"_*."${file#*.}" $file
    current=$(file_version)
    [ "$current" != "$version" ] || return 0
    [[ $current == "${series:-$version}"* ]] && dpkg --compare-versions "$current" gt "$version" ||
        fail "$mirror has $package $current, which is not a compatible update of $version"
    echo "using $package $current, which replaces $version; Debian's signature is valid"
    version=$current sum=$(checksum $file)
}

fetch() { # fetch NAME FILE: copies or downloads one file of the pool
    local path=pool/main/$pool/$1
    rm -f "$2"
    if [ -n "$from" ]; then
        [ -f "$from/$1" ] || fail "$from lacks $1; copy it there from the source archive, or from $path of a Debian mirror"
        cp "$from/$1" "$2" || exit 1
    else
        download "$mirror/${path//+/%2b}" "$2"
    fi
}

fetch_listed() {
    local part
    fetch "$(file_name)" $file || return 1
    verify $file "$sum" "$package $version" deploy/toolchain/borrowed.txt # before the names in it are trusted
    while read -r _ part; do fetch "$part" "$part" || return 1; done < <(parts)
}

# Changes to the second mirror, which then also supplies updates.
fetch_from_second_mirror() {
    [ "$release" = 12 ] && [ "$mirror_variable" = DEBIAN_MIRROR ] || return 1
    if [ -z "${DEBIAN_12_MIRROR:-}" ]; then
        advice="If $mirror no longer has Debian 12, name a second mirror: DEBIAN_12_MIRROR=http://archive.debian.org/debian"
        return 1
    fi
    echo "$mirror does not supply $package $version of Debian 12; trying the second mirror, $DEBIAN_12_MIRROR"
    mirror_variable=DEBIAN_12_MIRROR
    mirror=$(debian_mirror)
    fetch_listed
}

obtain() {
    local part part_sum
    if [ -z "$from" ]; then
        echo "fetching $package $version of Debian $release"
        mirror=$(debian_mirror)
    fi
    if ! fetch_listed && ! fetch_from_second_mirror; then
        download_current
        verify $file "$sum" "$package $version" deploy/toolchain/borrowed.txt
    fi
    while read -r part_sum part; do
        verify "$part" "$part_sum" "$part" "$(file_name)"
        cp "$part" tree/packages
    done < <(parts)
}

finish() {
    [ $? -eq 0 ] || [ -n "$from" ] || printf '%s\n' ${advice:+"$advice"} "To build without a mirror, use the source archive, or set BORROW_FROM=DIRECTORY." >&2
    rm -rf "$work"
}

from=${BORROW_FROM:+$(realpath -m -- "$BORROW_FROM")}
advice=
# Of the source packages, the source archive has only those that the server needs.
if [ -z "$from" ] && [ -d "$repo/borrowed" ]; then
    if [ "$architecture" != source ] || compgen -G "$repo/borrowed/${name}_*" >/dev/null; then from=$repo/borrowed; fi
fi
[ -z "${DEBIAN_KEYRING:-}" ] || DEBIAN_KEYRING=$(realpath -e -- "$DEBIAN_KEYRING")
work=$(mktemp -d)
trap finish EXIT
chmod 755 "$work" # apt downloads as the user _apt
cd "$work"
mkdir -p tree/packages
while read -r _ release package version _ sum pool series; do
    obtain
    unpack
    cp $file "tree/packages/$(file_name)"
    echo "$name $release $package $version $architecture $sum $pool $series" >>tree/packages/rows
done <<<"$rows"
rm -rf "$to"
mv tree "$to"
echo "$stamp" >"$to/rows"
