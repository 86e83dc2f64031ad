/* SPDX-License-Identifier: Apache-2.0 */
/* Fault injection for the daemon of `make chaos`; never linked into a shipped program. Overrides
 * libc's clock_gettime, syscall, fdatasync, pwrite and writev, including for libraft and LMDB.
 * libraft writes its log with syscall(io_submit), which preloading write() would miss. The test
 * writes the faults to the file `faults` in the member's directory, and the daemon maps it. Without
 * that file, no faults are injected. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <time.h>

#include "tests/chaos/daemon_faults.h"

#define EXPORTED __attribute__((visibility("default")))

static const struct daemon_faults no_faults;
static const volatile struct daemon_faults *faults = &no_faults;

static int (*next_clock_gettime)(clockid_t, struct timespec *);
static int (*next_fdatasync)(int);
static ssize_t (*next_pwrite)(int, const void *, size_t, off_t);
static ssize_t (*next_writev)(int, const struct iovec *, int);
static long (*next_syscall)(long, long, long, long, long, long, long);

/* Stores libc's function through `out`, since ISO C cannot cast void * to a function pointer. */
static void find(const char *name, void *out)
{
    *(void **)out = dlsym(RTLD_NEXT, name);
}

__attribute__((constructor)) static void begin(void)
{
    find("clock_gettime", &next_clock_gettime);
    find("fdatasync", &next_fdatasync);
    find("pwrite", &next_pwrite);
    find("writev", &next_writev);
    find("syscall", &next_syscall);
    const int fd = open("faults", O_RDONLY | O_CLOEXEC);
    void *map = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof *faults, PROT_READ, MAP_SHARED, fd, 0);
    if (map != MAP_FAILED) {
        faults = map;
    }
}

/* Applies the injected delay, sets errno, and returns nonzero if the call must fail. */
static int disk_fails(void)
{
    const uint32_t ms = faults->disk_slow_ms;
    if (ms != 0) {
        const struct timespec t = { (time_t)(ms / 1000), (long)(ms % 1000) * 1000000 };
        (void)nanosleep(&t, NULL);
    }
    errno = (int)faults->disk_errno;
    return faults->disk_errno != 0;
}

EXPORTED int clock_gettime(clockid_t id, struct timespec *out)
{
    if (next_clock_gettime == NULL) {
        find("clock_gettime", &next_clock_gettime);
    }
    const int rc = next_clock_gettime(id, out);
    if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE) {
        out->tv_sec += (time_t)faults->wall_jump_s;
    }
    return rc;
}

EXPORTED time_t time(time_t *out)
{
    struct timespec now = { 0, 0 };
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL) {
        *out = now.tv_sec;
    }
    return now.tv_sec;
}

EXPORTED int fdatasync(int fd);
EXPORTED int fdatasync(int fd)
{
    return disk_fails() ? -1 : next_fdatasync(fd);
}

EXPORTED ssize_t pwrite(int fd, const void *data, size_t size, off_t at);
EXPORTED ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
    return disk_fails() ? -1 : next_pwrite(fd, data, size, at);
}

EXPORTED ssize_t writev(int fd, const struct iovec *v, int count)
{
    return disk_fails() ? -1 : next_writev(fd, v, count);
}

/* Always forwards six arguments, as libc's syscall does, however many the call uses. */
EXPORTED long syscall(long number, long a, long b, long c, long d, long e, long f);
EXPORTED long syscall(long number, long a, long b, long c, long d, long e, long f)
{
    if (next_syscall == NULL) {
        find("syscall", &next_syscall);
    }
    return number == SYS_io_submit && disk_fails() ? -1 : next_syscall(number, a, b, c, d, e, f);
}
