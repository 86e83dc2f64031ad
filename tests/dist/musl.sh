#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the syntax of the client against musl's headers. Debian has no OpenSSL for musl, so nothing runs.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
cd "$here" || exit 1
# Links the headers that a system with musl has as separate packages, without the rest of glibc's.
native=/usr/include/$(gcc -print-multiarch)
mkdir "$DIR"/{sys,openssl}
ln -s /usr/include/{linux,asm-generic,protobuf-c,p11-kit-1/p11-kit,jansson*.h,bsd,histedit.h,fido,fido.h} "$native/asm" "$DIR"
ln -s {/usr/include,"$native"}/openssl/* "$DIR/openssl"
ln -s "$native/sys"/queue.h "$DIR/sys"
compiles() {
    local sources
    sources=$(make -Bn client | sed -n 's/.* -c \([^ ]*\.c\) .*/\1/p')
    grep -x client/pkcs11/state.c <<<"$sources" &&
        xargs -P "$(nproc)" -n 50 musl-gcc -fsyntax-only -std=gnu11 -D_GNU_SOURCE -DRINGKEEP_VERSION='"0"' -Wall -Werror -fno-diagnostics-show-caret \
            -I. -isystem build/gen -isystem "$DIR" <<<"$sources"
}
t "the client's sources compile with musl's headers" compiles
e2e_finish
