#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# windows-library.sh NAME: cross-builds a source package of deploy/toolchain/borrowed.txt for Windows, and links
# build/sysroot/windows/NAME to the result. Results are kept under RELEASE_ROOTS, where all checkouts share them,
# and are rebuilt if the package, its recipe or the compiler changes. A user who cannot write there gets a cache in build/.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../lib.sh"
HOST=x86_64-w64-mingw32
FLAGS=(-O1 -fstack-protector-strong -D_WIN32_WINNT=0x0a00)

# Each recipe runs in the source directory, and fills $to.

# The library loads no configuration and no module, and its default paths are in a directory that only administrators
# can write. It neither pins the DLL nor runs at exit: base/os decides what unloading does.
build_openssl() {
    ./Configure mingw64 --cross-compile-prefix=$HOST- --prefix=C:/Windows/Ringkeep CFLAGS="${FLAGS[*]}" \
        no-{shared,pinshared,atexit,module,dso,engine,legacy,autoload-config,winstore,apps,tests,docs,makedepend,ui-console} \
        no-{quic,dtls,dgram,tls1,tls1_1,srp,srtp,psk,nextprotoneg,ssl-trace,comp,http,cmp,ct,ocsp,ts,rfc3779,async,thread-pool} \
        no-{argon2,aria,bf,blake2,camellia,cast,ec2m,gost,idea,md4,mdc2,ocb,rc2,rc4,rmd160,seed,siv,sm2,sm3,sm4,whirlpool}
    # Precompiled system headers halve the time. One source undefines UNICODE before it includes them.
    make build_generated
    make crypto/bio/libcrypto-lib-bio_addr.obj
    printf '#include <%s.h>\n' winsock2 ws2tcpip windows >system.h
    $HOST-gcc "${FLAGS[@]}" -DUNICODE -D_UNICODE -DWIN32_LEAN_AND_MEAN -D_MT system.h
    make build_libs CPPFLAGS="-include system.h"
    install -Dm644 -t "$to/include/openssl" include/openssl/*.h
    install -Dm644 -t "$to/lib" libssl.a libcrypto.a
}

build_protobuf-c() {
    $HOST-gcc "${FLAGS[@]}" -O2 -c protobuf-c/protobuf-c.c
    $HOST-ar rcs libprotobuf-c.a protobuf-c.o
    install -Dm644 -t "$to/include/protobuf-c" protobuf-c/protobuf-c.h
    install -Dm644 -t "$to/lib" libprotobuf-c.a
}

build_jansson() {
    sed 's/@json_inline@/inline/; s/@json_have_[a-z_]*@/1/' src/jansson_config.h.in >src/jansson_config.h
    printf '#define %s 1\n' HAVE_{STDINT_H,UNISTD_H,ATOMIC_BUILTINS} USE_WINDOWS_CRYPTOAPI >src/jansson_private_config.h
    $HOST-gcc "${FLAGS[@]}" -Isrc -DHAVE_CONFIG_H -D__USE_MINGW_ANSI_STDIO -c src/*.c
    $HOST-ar rcs libjansson.a ./*.o
    install -Dm644 -t "$to/include" src/jansson.h src/jansson_config.h
    install -Dm644 -t "$to/lib" libjansson.a
}

# Only pkcs11-tool, for the tests. Link-time optimization drops the references to the smart card drivers.
build_opensc() {
    printf '#define %s\n' HAVE_{UNISTD_H,STRNLEN,GETOPT_H} {PACKAGE_VERSION,DEFAULT_PKCS11_PROVIDER}' ""' ENABLE_SHARED >config.h
    $HOST-gcc "${FLAGS[@]}" -flto -static -DHAVE_CONFIG_H -I. -Isrc -o "$to/pkcs11-tool.exe" src/tools/{pkcs11-tool,util}.c \
        src/common/{libpkcs11,libscdl,compat_strlcat,compat_strlcpy}.c src/libopensc/{asn1,sc,log,errors,ctx,pkcs15-algo}.c src/ui/notify.c -lshlwapi
}

name=${1:-}
recipe=$(declare -f "build_$name") || fail "usage: windows-library.sh openssl|protobuf-c|jansson|opensc"
compiler=$($HOST-gcc --version 2>/dev/null) || fail "$HOST-gcc is missing; run deploy/install.sh windows"
cache=$(realpath -m "${RELEASE_ROOTS:-/var/cache/ringkeep}")/windows
mkdir -p "$cache" 2>/dev/null && [ -w "$cache" ] || cache=$repo/build/releases/windows
to=$cache/$name-$({ grep "^$name " "$repo/deploy/toolchain/borrowed.txt" && echo "$recipe ${FLAGS[*]} $compiler"; } | sha256sum | cut -c-16)
mkdir -p "$to" "$repo/build/sysroot/windows"
exec 8>"$to.lock"
flock 8
if [ ! -e "$to/rows" ]; then
    sources=$repo/build/borrowed/$name-windows
    rm -rf "$sources"
    "$repo/deploy/toolchain/borrow.sh" "$name" source "${sources##*/}"
    echo "building $name for Windows"
    trap 'tail -n 20 "$to/log" >&2; fail "could not build $name for Windows; see $to/log"' ERR
    (
        cd "$sources/$name"
        MAKEFLAGS=-j$(nproc) "build_$name"
        cp debian/copyright "$to"
    ) >"$to/log" 2>&1
    trap - ERR
    cp "$sources/packages/rows" "$to"
    rm -rf "$sources"
fi
ln -sfn "$to" "$repo/build/sysroot/windows/$name"
