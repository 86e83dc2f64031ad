#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make dist`: writes the source, client, server and export archives, LIBRARIES.txt and SHA256SUMS to build/dist.
# With SIGNING_KEY, a key file for ssh-keygen, it also signs SHA256SUMS. WITH_WINDOWS=yes adds the Windows client.
# A failure leaves build/dist unchanged.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=deploy/toolchain/debian.sh
. "$repo/deploy/toolchain/debian.sh"
shopt -s inherit_errexit
export LC_ALL=C
umask 022
cd "$repo"
OLDEST_GLIBC=2.34
# These have the same names on all distributions, and get security updates from there. The others are linked statically.
SYSTEM_LIBRARIES='^(ld-linux.*|lib(c|m|gcc_s|ssl|crypto|seccomp|fido2))\.so'
version=$(cat VERSION) linked=$BUILD/portable
source_name=ringkeep-$version
client_name=ringkeep-client-$version-linux-$(uname -m)
server_name=ringkeep-server-$version-linux-$(uname -m)
export_name=ringkeep-export-$version

check_setup() {
    local untracked
    [ "$(debian_release)" = 12 ] || fail "run make dist on Debian 12: programs built on a later system do not run with glibc $OLDEST_GLIBC"
    [ "$BUILD" = "$repo/build/dev" ] || fail "make dist packs only the native build; omit MODE"
    [[ ${WITH_WINDOWS:=no} =~ ^(yes|no)$ ]] || fail "WITH_WINDOWS must be yes or no, not '$WITH_WINDOWS'"
    [ -e .git ] || fail "make dist needs a Git checkout, which tells the sources from other files"
    untracked=$(git ls-files -o --exclude-standard '*.[ch]' '*.def' '*.proto' docs examples export)
    [ -z "$untracked" ] || fail "the source archive would lack these files; add them to Git or remove them: $untracked"
    [ -z "${SIGNING_KEY:-}" ] || ssh-keygen -l -f "$SIGNING_KEY" >/dev/null || fail "SIGNING_KEY must name an SSH key file"
    [ -z "${SIGNING_KEY:-}" ] || git diff --quiet HEAD || fail "signed archives must match a commit; commit or stash your changes"
}

# The archive lists the versions that it contains, which may be updates of those in the repository's list.
stage_source() {
    local tree=$work/$source_name name architecture directory
    mkdir -p "$tree/borrowed"
    git ls-files -z | tar --null -T - -cf - | tar -C "$tree" -xf -
    awk '/^#/ || ($5 == "source" && $1 != "raft")' deploy/toolchain/borrowed.txt >"$tree/deploy/toolchain/borrowed.txt"
    while read -r name architecture; do
        directory=build/borrowed/$name
        [ "$architecture" = source ] || [ "$architecture" = "$(dpkg --print-architecture)" ] || directory+=-$architecture
        [ -d "$directory/packages" ] || rm -f "$directory/rows"
        deploy/toolchain/borrow.sh "$name" "$architecture" "${directory##*/}"
        cp "$directory"/packages/*_* "$tree/borrowed"
        cat "$directory/packages/rows" >>"$tree/deploy/toolchain/borrowed.txt"
        awk '{ print "borrowed bundled", $1, $3, $4 }' "$directory/packages/rows" >>"$work/borrowed"
    done < <(grep -vxFf "$tree/deploy/toolchain/borrowed.txt" deploy/toolchain/borrowed.txt | cut -d' ' -f1,5 | sort -u)
    write_sbom "$source_name" <"$work/borrowed" >"$tree/sbom.cdx.json"
}

link_statically() { # link_statically NAME ARCHIVE...: writes a linker script that resolves -lNAME to the archives
    local archive
    echo "GROUP($(for archive in "${@:2}"; do gcc -print-file-name="lib$archive.a"; done))" >"$linked/static/lib$1.so"
}
link_programs() {
    local name
    rm -rf "$linked"
    mkdir -p "$linked"/{static,maps}
    for name in lz4 lmdb protobuf-c jansson nghttp2; do link_statically "$name" "$name"; done
    link_statically uv uv_a
    link_statically bsd bsd md
    link_statically edit edit tinfo bsd md
    make -s -j"$(nproc)" PORTABLE=yes programs
}

needed_by() { objdump -p "$1" | awk '$1 == "NEEDED" { print $2 }'; }
check_portable() { # FILE
    local newest others
    newest=$({ echo $OLDEST_GLIBC && objdump -p "$1" | sed -n 's/.* GLIBC_//p'; } | sort -V | tail -n 1)
    [ "$newest" = $OLDEST_GLIBC ] || fail "${1##*/} needs glibc $newest: $(objdump -T "$1" | grep -F "GLIBC_$newest")"
    if others=$(needed_by "$1" | grep -vE "$SYSTEM_LIBRARIES"); then
        fail "${1##*/} needs $others; link it statically in deploy/package/dist.sh"
    fi
}

# write_sbom NAME [OPTION...]: prints an archive's SBOM, from the table of its libraries on standard input.
write_sbom() { deploy/package/sbom.py "${1/-$version/}" "$version" "${@:2}"; }

stage_binaries() { # stage_binaries NAME TARGET
    local tree=$work/$1 docs=$work/$1/share/doc/ringkeep file package
    make -s PORTABLE=yes "$2" DESTDIR="$work/root" PREFIX=/usr/local P11_CONFIGS=/usr/local/share/p11-kit/modules
    mv "$work/root/usr/local" "$tree"
    # shellcheck disable=SC2016 # pkg-config expands these
    sed -i 's,^prefix=.*,prefix=${pcfiledir}/../..,; s,/usr/local,${prefix},' "$tree/lib/pkgconfig/ringkeep.pc"
    while read -r file; do
        cmp -s -n 4 "$file" <(printf '\177ELF') || continue
        check_portable "$file"
    done < <(find "$tree"/{bin,lib*} -type f | sort)
    deploy/package/libraries.sh "$tree" "$linked/maps" >"$docs/LIBRARIES.txt"
    write_sbom "$1" <"$docs/LIBRARIES.txt" >"$docs/sbom.cdx.json"
    while read -r package; do
        grep -qF " $package " deploy/toolchain/borrowed.txt || cp "/usr/share/doc/$package/copyright" "$docs/licenses/$package"
    done < <(awk '$2 == "static" { print $4 }' "$docs/LIBRARIES.txt" | sort -u)
}

stage_export() {
    make -s install-export DESTDIR="$work" PREFIX="/$export_name"
    cp LICENSE NOTICE "$work/$export_name/share/doc/ringkeep-export"
    write_sbom "$export_name" --requires python3 python3-cryptography </dev/null >"$work/$export_name/share/doc/ringkeep-export/sbom.cdx.json"
}

pack() { # NAME
    tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mode=go=rX,a-s --mtime="@$SOURCE_DATE_EPOCH" -cf - "$1" |
        gzip -n >"$work/dist/$1.tar.gz"
}

check_setup
export_source_date
mkdir -p build
exec 9>build/dist.lock
flock 9
work=$(mktemp -d build/dist.XXXXXX)
trap 'rm -rf "$work"' EXIT
mkdir "$work/dist"
stage_source
echo "building"
link_programs
stage_binaries "$client_name" install-client
stage_binaries "$server_name" install
deploy/site/build.sh "$work/$server_name/share/doc/ringkeep/html"
stage_export
for name in "$source_name" "$client_name" "$server_name" "$export_name"; do pack "$name"; done
cp "$work/$server_name/share/doc/ringkeep/LIBRARIES.txt" "$work/dist"
if [ "$WITH_WINDOWS" = yes ]; then
    make -s windows
    deploy/package/windows-zip.sh "$work/dist"
    unzip -p "$work"/dist/*.zip '*/LIBRARIES.txt' | tail -n +2 >>"$work/dist/LIBRARIES.txt"
fi
(cd "$work/dist" && sha256sum -- ringkeep-* LIBRARIES.txt >SHA256SUMS)
if [ -n "${SIGNING_KEY:-}" ]; then
    ssh-keygen -q -Y sign -n ringkeep-release -f "$SIGNING_KEY" "$work/dist/SHA256SUMS" || fail "cannot sign the checksums with $SIGNING_KEY"
fi
rm -rf build/dist
mv "$work/dist" build/dist
ls -1 build/dist/*
