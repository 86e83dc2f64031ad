#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# libraries.sh TREE MAPS: run in the source tree, prints the table LIBRARIES.txt for the binaries below TREE. It has a row
# for each library that a binary contains or needs. MAPS is the directory of their linker maps.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
[[ $# -eq 2 && -d $1 ]] || fail "usage: libraries.sh TREE MAPS"
shopt -s inherit_errexit
export LC_ALL=C
tree=$1 maps=$2

declare -A package_of=()
describe() { # describe FILE LINKAGE LIBRARY: prints a row
    local path=$3 owner
    [[ $path != */libraft.a ]] || path=build/borrowed/raft
    if [[ $path == build/borrowed/* ]]; then
        package_of[$3]=$(tail -n 1 "${path%%/usr/*}/packages/rows" | cut -d' ' -f3,4)
    elif [ -z "${package_of[$3]:-}" ]; then
        path=$(realpath "$path")
        owner=$(dpkg-query -S "*${path#/usr}" | sed -nE '/^(local )?diversion /d; s/[,:]? .*//p') ||
            fail "cannot list the libraries of ${1##*/}: $path belongs to no Debian package"
        package_of[$3]=$(dpkg-query -W -f '${Package} ${Version}' "${owner%%$'\n'*}")
    fi
    echo "${1##*/} $2 ${3##*/} ${package_of[$3]}"
}

list_libraries() { # FILE: its linker map begins with the members that it took from archives
    local library archives needed map=$maps/${1##*/}.map
    if [[ $1 == */libcrypto_mb.* ]]; then
        describe ringkeep-hsm bundled "build/borrowed/crypto-mb/usr/${1##*/}"
        return
    fi
    [ -f "$map" ] || fail "cannot list the libraries of ${1##*/}: there is no linker map $map"
    archives=$(sed -nE 's,^((/|build/borrowed/|build/[^/]*/libraft/)[^ (]*\.a)\(.*,\1,p' "$map" | sort -u)
    needed=$(objdump -p "$1" | awk '$1 == "NEEDED" { print $2 }')
    for library in $archives; do describe "$1" static "$library"; done
    for library in $needed; do describe "$1" system "$(gcc -print-file-name="$library")"; done
}

{
    echo "FILE LINKAGE LIBRARY DEBIAN_PACKAGE VERSION"
    # The core of `ringkeep dev` has the name and the libraries of the other core.
    while read -r file; do
        if cmp -s -n 4 "$tree/$file" <(printf '\177ELF'); then list_libraries "$tree/$file"; fi
    done < <(cd "$tree" && find . \( -name share -o -name development \) -prune -o -type f -print | sort)
} | xargs printf '%-22s %-8s %-21s %-18s %s\n'
