/* SPDX-License-Identifier: Apache-2.0 */
/* old_kernel 5.4|5.10 PROGRAM...: runs a program under a filter that answers later system calls as
 * that Linux does. It also rejects what close_range, madvise and memfd_create gained after 5.10.
 * With DENY_CALL and DENY_ERRNO in the environment, that call fails with that number, too. */
#include <errno.h>
#include <seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* New system calls have the same numbers on amd64 and arm64. */
#define LAST_CALL_OF_5_4 435
#define LAST_CALL_OF_5_10 440
#define CALLS_END 512

static int reject_above(scmp_filter_ctx filter, int call, unsigned argument, scmp_datum_t highest)
{
    const struct scmp_arg_cmp newer = SCMP_CMP(argument, SCMP_CMP_GT, highest);
    return seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(EINVAL), call, 1, &newer);
}

static int deny_named_call(scmp_filter_ctx filter)
{
    const char *call = getenv("DENY_CALL"), *number = getenv("DENY_ERRNO");
    if (call == NULL || number == NULL) {
        return 0;
    }
    return seccomp_rule_add_array(filter, SCMP_ACT_ERRNO((uint32_t)strtoul(number, NULL, 10)),
                                  seccomp_syscall_resolve_name(call), 0, NULL);
}

int main(int argc, char **argv)
{
    if (argc < 3) {
        (void)fputs("usage: old_kernel 5.4|5.10 PROGRAM...\n", stderr);
        return 1;
    }
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    int failed = reject_above(filter, SCMP_SYS(madvise), 2, MADV_PAGEOUT);
    failed |= reject_above(filter, SCMP_SYS(memfd_create), 1,
                           MFD_CLOEXEC | MFD_ALLOW_SEALING | MFD_HUGETLB);
    int last = LAST_CALL_OF_5_4;
    if (strcmp(argv[1], "5.10") == 0) {
        last = LAST_CALL_OF_5_10;
        failed |= reject_above(filter, SCMP_SYS(close_range), 2, CLOSE_RANGE_UNSHARE);
    }
    for (int call = last + 1; call < CALLS_END; call++) {
        failed |= seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(ENOSYS), call, 0, NULL);
    }
    failed |= deny_named_call(filter);
    if (failed == 0 && seccomp_load(filter) == 0) {
        (void)execvp(argv[2], argv + 2);
    }
    perror("old_kernel");
    seccomp_release(filter);
    return 1;
}
