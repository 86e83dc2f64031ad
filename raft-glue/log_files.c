/* SPDX-License-Identifier: Apache-2.0 */
/* Replacements for libraft functions that handle log files: preallocation, CRC-32, submitting
 * a write, probing the file system and destroying an AIO context. The linker substitutes them for
 * the originals. */
#include "raft-glue/log_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/executor_thread.h"
#include "raft-glue/limits.h"

#define ZEROS 65536u
#define CHUNKS 16u /* buffers per write; few, because log writes queue behind it */

/* -- preallocation --------------------------------------------------------------------- */

static int fill(int fd, off_t at, off_t end)
{
    static const alignas(4096) uint8_t zeros[ZEROS];
    while (at < end) {
        struct iovec chunk[CHUNKS];
        unsigned count = 0;
        for (off_t left = end - at; left > 0 && count < CHUNKS; left -= ZEROS) {
            chunk[count++] =
                (struct iovec){ (void *)(uintptr_t)zeros, left < ZEROS ? (size_t)left : ZEROS };
        }
        const ssize_t n = pwritev(fd, chunk, (int)count, at);
        if (n < 0 && errno != EINTR) {
            return -errno;
        }
        if (n > 0) {
            at += n;
        }
    }
    return 0;
}

/* Zero-fills with direct I/O, as entries are written. Returns -EINVAL if that is unsupported. */
static int fill_directly(int fd, off_t at, off_t end)
{
    const int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) != 0) {
        return -EINVAL;
    }
    const int filled = fill(fd, at, end);
    if (fcntl(fd, F_SETFL, flags) == 0) {
        return filled;
    }
    return -errno;
}

/* libraft preallocates each file. A write to a block that was never written cannot be done without
 * blocking, so each entry would go through a libuv thread. The blocks are therefore filled here,
 * before the file is used. */
int __wrap_UvOsFallocate(int fd, off_t offset, off_t size)
{
    int reserved = -EINTR;
    while (reserved == -EINTR) { /* B28: libraft takes a signal for a disk error */
        reserved = __real_UvOsFallocate(fd, offset, size);
    }
    int filled = reserved;
    if (reserved == 0) {
        filled = fill_directly(fd, offset, offset + size);
    }
    if (reserved == 0 && filled == -EINVAL) {
        return fill(fd, offset, offset + size);
    }
    return filled;
}

/* -- checksums ------------------------------------------------------------------------- */

#define STRIDE 8u

/* sums[n][b] is libraft's CRC of byte b followed by n zero bytes. */
static uint32_t sums[STRIDE][256];
static pthread_once_t sums_made = PTHREAD_ONCE_INIT;

static void make_sums(void)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        const uint8_t text[STRIDE] = { (uint8_t)byte };
        for (unsigned zeros = 0; zeros < STRIDE; zeros++) {
            sums[zeros][byte] = __real_byteCrc32(text, 1 + zeros, 0);
        }
    }
}

/* libraft computes its CRC one byte at a time. A CRC is linear, so eight bytes can be looked up in
 * parallel. zlib's CRC cannot be used, since it takes the lowest bit first. */
unsigned __wrap_byteCrc32(const void *data, size_t size, unsigned sum)
{
    const uint8_t *at = data;
    (void)pthread_once(&sums_made, make_sums);
    for (; size >= STRIDE; size -= STRIDE, at += STRIDE) {
        sum = sums[7][at[0] ^ sum >> 24] ^ sums[6][at[1] ^ (uint8_t)(sum >> 16)] ^
              sums[5][at[2] ^ (uint8_t)(sum >> 8)] ^ sums[4][at[3] ^ (uint8_t)sum] ^
              sums[3][at[4]] ^ sums[2][at[5]] ^ sums[1][at[6]] ^ sums[0][at[7]];
    }
    return __real_byteCrc32(at, size, sum);
}

/* -- submitting a write -- */

/* B26: libraft may never report a submission that fails on the loop. If it is a segment's first,
 * libraft also frees the segment while the loop still polls it. EAGAIN makes it repeat the write in
 * the thread pool, which does report a failure. Only the loop's writes have an event descriptor. */
int __wrap_UvOsIoSubmit(aio_context_t context, long count, struct iocb **requests)
{
    const int rc = __real_UvOsIoSubmit(context, count, requests);
    if (rc != 0 && (requests[0]->aio_flags & IOCB_FLAG_RESFD) != 0) {
        return -EAGAIN;
    }
    return rc;
}

/* -- probing the file system -- */

static _Thread_local bool would_block; /* this thread's last write ended with EAGAIN */

int __wrap_UvOsIoGetevents(
    aio_context_t context, long min, long max, struct io_event *done, struct timespec *wait)
{
    const int count = __real_UvOsIoGetevents(context, min, max, done, wait);
    would_block = count > 0 && done[0].res == -EAGAIN;
    return count;
}

/* B30: libraft tries one nonblocking write at startup, and gives all writes to threads if it fails.
 * EAGAIN, which XFS returns now and then, shows that the file system does support such writes. */
int __wrap_UvFsProbeCapabilities(const char *dir,
                                 size_t *block_size,
                                 bool *asynchronous,
                                 char *error)
{
    would_block = false;
    const int rc = __real_UvFsProbeCapabilities(dir, block_size, asynchronous, error);
    if (rc == 0 && would_block) {
        *asynchronous = true;
    }
    return rc;
}

/* -- closing a file -------------------------------------------------------------------- */

static atomic_uint destroy_threads;

static void *destroy_context(void *context)
{
    (void)__real_UvOsIoDestroy((aio_context_t)(uintptr_t)context);
    atomic_fetch_sub(&destroy_threads, 1);
    return NULL;
}

/* The kernel takes 20 to 40 ms to destroy a file's AIO context, even an idle one, and libraft would
 * wait for that on the thread that sends heartbeats. */
int __wrap_UvOsIoDestroy(aio_context_t context)
{
    pthread_t thread;
    if (atomic_fetch_add(&destroy_threads, 1) < LIMIT_LOG_FILES_ENDING &&
        thread_start(&thread, destroy_context, (void *)(uintptr_t)context) == 0) {
        (void)pthread_detach(thread);
        return 0;
    }
    atomic_fetch_sub(&destroy_threads, 1);
    return __real_UvOsIoDestroy(context);
}
