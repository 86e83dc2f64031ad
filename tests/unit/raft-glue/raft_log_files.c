/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the replacements for libraft's functions behave like the originals. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/bytes.h"
#include "raft-glue/limits.h"
#include "raft-glue/log_files.h"

TestSuite(raft_log_files, .timeout = 60);

Test(raft_log_files, the_crc32_replacement_matches_libraft_at_every_size_and_alignment)
{
    static uint8_t text[4096];
    uint32_t state = 1;
    for (size_t i = 0; i < sizeof text; i++) {
        state = state * 1664525u + 1013904223u;
        text[i] = (uint8_t)(state >> 24);
    }
    unsigned sum = 0;
    for (size_t size = 0; size + 16 <= sizeof text; size++) {
        const unsigned theirs = __real_byteCrc32(text + size % 13, size, sum);
        cr_assert_eq(__wrap_byteCrc32(text + size % 13, size, sum), theirs, "%zu bytes", size);
        sum = theirs;
    }
}

/* The second size is not block-aligned, so it cannot be written with O_DIRECT. */
Test(raft_log_files, preallocation_zero_fills_the_file_and_keeps_the_descriptor_flags)
{
    static const off_t sizes[] = { (off_t)3 * 1024 * 1024 + 4096, 70001 };
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        char path[] = "/tmp/ringkeep-log-XXXXXX";
        BUF_SCOPED all = { 0 };
        const int fd = mkstemp(path), flags = fcntl(fd, F_GETFL);
        cr_assert_eq(unlink(path), 0);
        cr_assert_eq(pwrite(fd, "old", 3, sizes[i] - 3), 3);
        cr_assert_eq(__wrap_UvOsFallocate(fd, 0, sizes[i]), 0);
        cr_expect_eq(fcntl(fd, F_GETFL), flags);
        cr_assert_eq(buf_read(&all, fd, (size_t)sizes[i]), ERR_OK);
        cr_expect_eq(all.size, (size_t)sizes[i]);
        cr_expect(bytes_all_zero(buf_bytes(&all)));
        (void)close(fd);
    }
    cr_expect_eq(__wrap_UvOsFallocate(-1, 0, 4096), -EBADF);
}

Test(raft_log_files, all_aio_contexts_are_destroyed_even_if_they_outnumber_the_threads)
{
    aio_context_t context[2 * LIMIT_LOG_FILES_ENDING] = { 0 };
    const size_t count = sizeof context / sizeof context[0];
    for (size_t i = 0; i < count; i++) {
        cr_assert_eq(syscall(SYS_io_setup, 1, &context[i]), 0);
    }
    for (size_t i = 0; i < count; i++) {
        cr_expect_eq(__wrap_UvOsIoDestroy(context[i]), 0);
    }
    for (size_t i = 0; i < count; i++) {
        while (syscall(SYS_io_submit, context[i], 0, NULL) == 0) {
            (void)usleep(1000);
        }
        cr_expect_eq(errno, EINVAL);
    }
}
