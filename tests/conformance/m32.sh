#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make conformance32`: builds the module and the suite as 32-bit code, where CK_ULONG is half as wide, and runs them
# against a native cluster. Requires Debian's i386 libraries and reports if they are missing. CC32 is the compiler
# command. RUN32 is a command prefix for libraries in a nonstandard location.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
cd "$here" || exit 1
read -ra run <<<"${RUN32:-}"
CC32=${CC32:-gcc -m32}
can_build() {
    printf '#include <openssl/ssl.h>\n#include <protobuf-c/protobuf-c.h>\nint main(void) { return SSL_library_init() + (int)protobuf_c_version_number() == 0; }\n' |
        $CC32 -x c - -o "$DIR/probe" -lssl -lcrypto -lprotobuf-c && "${run[@]}" "$DIR/probe"
}
if ! can_build >"$DIR/probe.log" 2>&1; then
    echo "skip 32-bit module: no 32-bit program with OpenSSL and protobuf-c can be made and run here: $(tail -n 1 "$DIR/probe.log"); dpkg --add-architecture i386, apt-get update, apt-get install gcc-multilib libssl-dev:i386 libprotobuf-c-dev:i386 libuv1-dev:i386, and a kernel that runs them"
    exit 0
fi
half=build/m32
# Only the basic warnings: the 64-bit build already checks length conversions.
built() { make -s -j"$(nproc)" MODE=m32 CC="$CC32" OPT_m32=-O2 WARN="-Wall -Wextra -Werror" $half/libringkeep-pkcs11.so $half/tests/conformance/conformance; }
t "module and suite are built for 32 bits" built
t "make up makes a cluster" up
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
"${run[@]}" $half/tests/conformance/conformance $half/libringkeep-pkcs11.so demo "$(pin demo)" || e2e_failed=1
e2e_finish
