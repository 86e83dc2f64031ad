/* SPDX-License-Identifier: Apache-2.0 */
/* Time, randomness and memory on Linux: the only part of base/os/os.h that the core links. */
#include "base/os/os.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <time.h>

uint64_t os_clock_ns(enum os_clock clock)
{
    static const clockid_t ids[] = {
        [OS_CLOCK_MONOTONIC] = CLOCK_MONOTONIC,
        [OS_CLOCK_BOOT] = CLOCK_BOOTTIME,
        [OS_CLOCK_WALL] = CLOCK_REALTIME,
        [OS_CLOCK_THREAD_CPU] = CLOCK_THREAD_CPUTIME_ID,
    };
    struct timespec now;
    const int rc = clock_gettime(ids[clock], &now);
    assert(rc == 0 && now.tv_sec >= 0);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

void os_random(void *out, size_t size)
{
    uint8_t *at = out;
    while (size > 0) {
        const ssize_t got = getrandom(at, size, 0);
        if (got < 0 && errno != EINTR) {
            abort(); /* no getrandom: continuing would be unsafe */
        }
        if (got > 0) {
            at += got;
            size -= (size_t)got;
        }
    }
}

void *os_pages_map(size_t size)
{
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages == MAP_FAILED) {
        return NULL;
    }
    (void)madvise(pages, size, MADV_DONTDUMP);
    return pages;
}

void os_pages_unmap(void *pages, size_t size)
{
    (void)munmap(pages, size);
}

bool os_pages_lock(void *start, size_t size)
{
    return mlock(start, size) == 0;
}
