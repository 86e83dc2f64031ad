/* SPDX-License-Identifier: Apache-2.0 */
/* Caches the process id in a page that the kernel zeroes in a forked child. */
#include "base/process.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <unistd.h>

static pthread_once_t once = PTHREAD_ONCE_INIT;
static _Atomic pid_t *known; /* in a page that fork zeroes in the child; NULL if unavailable */

static void make_page(void)
{
    const size_t size = sizeof(*known);
    void *page = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (page == MAP_FAILED) {
        return;
    }
    if (madvise(page, size, MADV_WIPEONFORK) != 0) {
        (void)munmap(page, size);
        return;
    }
    known = page;
}

pid_t process_id(void)
{
    (void)pthread_once(&once, make_page);
    pid_t id = 0;
    if (known != NULL) {
        id = atomic_load_explicit(known, memory_order_relaxed);
    }
    if (id == 0) {
        id = getpid();
        if (known != NULL) {
            atomic_store_explicit(known, id, memory_order_relaxed);
        }
    }
    return id;
}
