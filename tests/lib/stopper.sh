# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Interrupts a program between its writes. Source it after e2e.sh, and run in $DIR.

# Builds a library that counts down the number in the file $WRITES_LEFT before each request that may write, and stops
# its process at zero.
build_stopper() {
    gcc -shared -fPIC -I "${here:?}" -o stopper.so -x c - -ldl <<'END'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include "proto/frame.h"
#include "proto/transaction.h"
static _Atomic long *left;
__attribute__((constructor)) static void begin(void)
{
    left = mmap(NULL, sizeof *left, PROT_READ | PROT_WRITE, MAP_SHARED, open(getenv("WRITES_LEFT"), O_RDWR), 0);
}
static int transaction_step(const uint8_t *frame) /* the field after the session's varint */
{
    const uint8_t *at = frame + FRAME_HEAD + 1;
    while (*at & 0x80) at++;
    return at[2];
}
static void count(const uint8_t *frame)
{
    switch (frame[4] | frame[5] << 8) {
        case FRAME_TRANSACTION:
            if (transaction_step(frame) == TRANSACTION_NAMES) break; /* a search */
        case FRAME_GENERATE: case FRAME_IMPORT: case FRAME_CREATE_PUBLIC: case FRAME_UNWRAP: case FRAME_SET_ATTRIBUTES:
        case FRAME_DESTROY: case FRAME_SUPERSEDE: case FRAME_UNDELETE: case FRAME_PURGE: case FRAME_BLOB: case FRAME_CLONE:
        case FRAME_RESTRICT:
            if (--*left == 0) raise(SIGSTOP);
    }
}
/* Threads share a connection, so a request may follow another thread's in one call. */
int SSL_write_ex(void *ssl, const uint8_t *data, size_t size, size_t *written)
{
    __typeof__(SSL_write_ex) *real = dlsym(RTLD_NEXT, "SSL_write_ex");
    for (size_t at = 0; at + FRAME_HEAD <= size; at += 4 + (size_t)*(const uint32_t *)(data + at)) count(data + at);
    return real(ssl, data, size, written);
}
END
}
start_stoppable() { # N ARGUMENT...: starts the command line, which stops before its Nth write
    /usr/bin/python3 -c "import struct, sys; sys.stdout.buffer.write(struct.pack('l', $1))" >left
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 LD_PRELOAD=$DIR/stopper.so WRITES_LEFT=$DIR/left \
        "$BUILD/ringkeep" --config client/ringkeep.conf --pin-file "$(pin demo)" "${@:2}" >&2 &
}
writes_left() { od -An -td8 left; }
has_stopped() { (($(writes_left) == 0)); }
count_writes() { start_stoppable -1 "$@" && wait $! && echo $((-1 - $(writes_left))); }
killed_at_write() { # N ARGUMENT...
    start_stoppable "$@"
    local pid=$!
    wait_ok 60 "write $1" has_stopped && kill -KILL $pid
}
