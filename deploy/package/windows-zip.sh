#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# windows-zip.sh DIRECTORY: writes a zip archive of what `make windows` built, with the versions and licenses of its libraries.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
[[ $# -eq 1 && -d $1 ]] || fail "usage: windows-zip.sh DIRECTORY"
export LC_ALL=C TZ=UTC
umask 022
export_source_date
name=ringkeep-client-$(<"$repo/VERSION")-windows-x86_64
to=$(realpath -- "$1") work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/$name
cd "$repo"

# describe ARCHIVE: prints the package and version of a static library, and copies its license.
describe() {
    local package
    if [[ $1 == build/sysroot/* ]]; then
        package=$(cut -d' ' -f3,4 "${1%/lib/*}/rows")
        cp "${1%/lib/*}/copyright" "$tree/licenses/${package% *}"
    else
        package=$(dpkg-query -S "$(realpath "$1")" | cut -d: -f1 | xargs dpkg-query -W -f '${Package} ${Version}')
        cp "/usr/share/doc/${package% *}/copyright" "$tree/licenses/${package% *}"
    fi
    echo "$package"
}

mkdir -p "$tree/licenses"
echo "FILE LINKAGE LIBRARY DEBIAN_PACKAGE VERSION" >"$work/rows"
for file in ringkeep-pkcs11.dll ringkeep.exe; do
    [ -f build/windows/$file ] || fail "build/windows/$file is missing; run make windows"
    SOURCE_DATE_EPOCH=0 x86_64-w64-mingw32-strip -o "$tree/$file" build/windows/$file
    # The linker map begins with the members that it took from archives. Those of import libraries are numbered stubs.
    sed -nE '/^[^ ]*(s[0-9]{5}|\(lib[^-]*[ht])\.o\)/d; s,^((/|build/sysroot/)[^ (]*\.a)\(.*,\1,p' build/windows/$file.map | sort -u >"$work/archives"
    while read -r archive; do
        printf '%s static %s ' $file "${archive##*/}"
        describe "$archive"
    done <"$work/archives" >>"$work/rows"
done
xargs printf '%-22s %-8s %-21s %-18s %s\n' <"$work/rows" >"$tree/LIBRARIES.txt"
deploy/package/sbom.py ringkeep-client-windows-x86_64 "$(<VERSION)" <"$tree/LIBRARIES.txt" >"$tree/sbom.cdx.json"
cp /usr/share/common-licenses/{Apache-2.0,GPL-3} "$tree/licenses" # Debian's copyright files only refer to these
cp LICENSE NOTICE client/include/ringkeep_pkcs11.h docs/operations/windows.md "$tree"
chmod -R go=rX "$tree"
find "$tree" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
cd "$work"
find "$name" -type f | sort | zip -qX -@ "$name.zip"
mv "$name.zip" "$to"
