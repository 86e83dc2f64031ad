/* SPDX-License-Identifier: Apache-2.0 */
/* Sets a module process's resource limits and system call filter. */
#include "hsm-sim/module/sandbox_module.h"

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "hsm-sim/boundary/memory.h"
#include "hsm-sim/limits.h"

#ifdef RINGKEEP_ASAN
#define SANITIZED true
#else
#define SANITIZED false
#endif

static bool set_limits(void)
{
    const rlim_t bytes = (rlim_t)LIMIT_MODULE_PROCESS_MIB << 20;
    const struct rlimit none = { 0, 0 }, memory = { bytes, bytes };
    struct rlimit locked = none;
    (void)getrlimit(RLIMIT_MEMLOCK, &locked);
    locked.rlim_cur = locked.rlim_max;
    return setrlimit(RLIMIT_MEMLOCK, &locked) == 0 && setrlimit(RLIMIT_CORE, &none) == 0 &&
           setrlimit(RLIMIT_AS, &memory) == 0 && prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0 &&
           prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0 &&
           (getenv(MEMORY_UNLOCKED) != NULL ||
            mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0);
}

/* glibc's allocator tries these calls and can do without them, so they fail instead of killing:
 * madvise asks for huge pages, openat reads their setting, prctl names a mapping, and mremap saves
 * a copy. On arm64, glibc 2.43 uses huge pages by default. */
static int decline_optional_calls(scmp_filter_ctx filter)
{
    static const int declined[] = { SCMP_SYS(madvise), SCMP_SYS(prctl), SCMP_SYS(mremap) };
    const struct scmp_arg_cmp reading = SCMP_CMP(2, SCMP_CMP_EQ, O_RDONLY);
    int rc = seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(openat), 1, &reading);
    for (size_t i = 0; rc == 0 && i < sizeof declined / sizeof declined[0]; i++) {
        rc = seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(ENOSYS), declined[i], 0, NULL);
    }
    return rc;
}

static bool install_filter(void)
{
    /* getrandom: malloc may ask for it on first use. */
    static const int allowed[] = { SCMP_SYS(read),          SCMP_SYS(write),
                                   SCMP_SYS(brk),           SCMP_SYS(munmap),
                                   SCMP_SYS(clock_gettime), SCMP_SYS(getrandom),
                                   SCMP_SYS(exit_group) };
    const struct scmp_arg_cmp no_code = SCMP_CMP(2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0);
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_KILL_PROCESS);
    int rc = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, SCMP_SYS(mmap), 1, &no_code);
    for (size_t i = 0; rc == 0 && i < sizeof allowed / sizeof allowed[0]; i++) {
        rc = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, allowed[i], 0, NULL);
    }
    if (rc == 0) {
        rc = decline_optional_calls(filter);
    }
    if (rc == 0) {
        rc = seccomp_load(filter);
    }
    seccomp_release(filter);
    return rc == 0;
}

bool module_confine(int fd)
{
    return (SANITIZED || set_limits()) && close_range((unsigned)fd + 1, ~0u, 0) == 0 &&
           close_range(0, (unsigned)fd - 1, 0) == 0 && (SANITIZED || install_filter());
}
