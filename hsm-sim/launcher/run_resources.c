/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the kernel's cgroup files and probes the limit on locked memory. Stateless. */
#include "hsm-sim/launcher/run_resources.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/minimum.h"
#include "base/parse.h"
#include "hsm-sim/boundary/memory.h"

#define DEFAULT_WORKERS 2u
#define SMALL_BELOW_MIB 512u
#define HASH_MIB 128u /* scrypt with N = 2^17 */
#define BASE_MIB 16u  /* the launcher and the key manager */
#define WORKER_MIB 16u

/* Returns a file's first or second number. "max" and "-1" are unlimited. */
static uint64_t read_number(int directory, const char *name, bool second)
{
    char text[64] = "";
    FD_SCOPED fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, text, sizeof text - 2) <= 0) {
        return RUN_UNLIMITED;
    }
    const char *word = text;
    if (second) {
        word = text + strcspn(text, " ") + 1;
    }
    if (isdigit((unsigned char)*word) == 0) {
        return RUN_UNLIMITED;
    }
    return decimal_prefix(word, NULL);
}

static void add_quota(struct run_resources *r, uint64_t quota, uint64_t period)
{
    if (quota != RUN_UNLIMITED && quota != 0 && period != 0) {
        r->processors = minimum(r->processors, (quota - 1) / period + 1);
    }
}

/* Version 1 has no setting that rules out swapping when the whole host is short of memory. */
static void add_group(struct run_resources *r, const char *path)
{
    FD_SCOPED d = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (d < 0) {
        return;
    }
    add_quota(r, read_number(d, "cpu.max", false), read_number(d, "cpu.max", true));
    add_quota(r, read_number(d, "cpu.cfs_quota_us", false),
              read_number(d, "cpu.cfs_period_us", false));
    r->memory = minimum(r->memory, read_number(d, "memory.max", false));
    r->memory = minimum(r->memory, read_number(d, "memory.limit_in_bytes", false));
    r->swap = minimum(r->swap, read_number(d, "memory.swap.max", false));
}

/* Takes a line "NUMBER:CONTROLLERS:GROUP". In a container, the mount point itself may be the group.
 * A group with ".." is outside the mounted tree, whose limits then do not apply. */
static void add_hierarchy(struct run_resources *r, const char *root, char *line)
{
    char path[PATH_MAX];
    (void)strsep(&line, ":");
    const char *controllers = strsep(&line, ":");
    char *group = strsep(&line, "\n");
    if (group == NULL || strstr(group, "/..") != NULL) {
        return;
    }
    for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
        *end = '\0';
        if (snprintf(path, sizeof path, "%s/sys/fs/cgroup/%s%s", root, controllers, group) <
            (int)sizeof path) {
            add_group(r, path);
        }
    }
}

struct run_resources run_resources_read(const char *root)
{
    struct run_resources r = { RUN_UNLIMITED, RUN_UNLIMITED, RUN_UNLIMITED };
    char text[PATH_MAX];
    (void)snprintf(text, sizeof text, "%s/proc/self/cgroup", root);
    FILE *groups = fopen(text, "re");
    if (groups != NULL) {
        while (fgets(text, sizeof text, groups) != NULL) {
            add_hierarchy(&r, root, text);
        }
        (void)fclose(groups);
    }
    return r;
}

bool run_resources_are_small(const struct run_resources *r)
{
    return r->memory >> 20 < SMALL_BELOW_MIB;
}

unsigned run_resources_workers(const struct run_resources *r)
{
    const uint64_t hashes = run_resources_are_small(r) ? 1 : LIMIT_SCRYPT_THREADS;
    const uint64_t mib = r->memory >> 20, taken = BASE_MIB + hashes * HASH_MIB;
    uint64_t fitting = 1;
    if (mib > taken + WORKER_MIB) {
        fitting = (mib - taken) / WORKER_MIB;
    }
    uint64_t wanted = DEFAULT_WORKERS;
    if (r->processors != RUN_UNLIMITED) {
        wanted = r->processors;
    }
    return (unsigned)minimum(minimum(wanted, fitting), LIMIT_WORKERS);
}

/* Asks the kernel, because CAP_IPC_LOCK has no effect in a user namespace. No page is touched. In
 * case of doubt the answer is yes, so that the core locks its memory or refuses to start. */
bool run_resources_can_lock(void)
{
    struct rlimit before;
    if (getrlimit(RLIMIT_MEMLOCK, &before) != 0) {
        return true;
    }
    void *pages = mmap(NULL, MEMORY_KEYMGR, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages == MAP_FAILED) {
        return true;
    }
    if (setrlimit(RLIMIT_MEMLOCK, &(struct rlimit){ RLIM_INFINITY, RLIM_INFINITY }) != 0) {
        (void)setrlimit(RLIMIT_MEMLOCK, &(struct rlimit){ before.rlim_max, before.rlim_max });
    }
    const bool refused =
        mlock2(pages, MEMORY_KEYMGR, MLOCK_ONFAULT) != 0 && (errno == ENOMEM || errno == EPERM);
    (void)munmap(pages, MEMORY_KEYMGR);
    (void)setrlimit(RLIMIT_MEMLOCK, &before);
    return !refused;
}

bool run_resources_can_swap(void)
{
    struct sysinfo host;
    return (sysinfo(&host) != 0 || host.totalswap != 0) && run_resources_read("").swap != 0;
}
