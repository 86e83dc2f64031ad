/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the replacements for libraft's functions keep its results and report failures. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <raft/uv.h>
#include <seccomp.h>
#include <stdio.h>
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

/* -- B26 -- */

static void fail_submissions(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    cr_assert_eq(seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1), 0);
    cr_assert_eq(seccomp_rule_add(filter, SCMP_ACT_ERRNO(EIO), SCMP_SYS(io_submit), 0), 0);
    cr_assert_eq(seccomp_load(filter), 0);
    seccomp_release(filter);
}

static void on_appended(struct raft_io_append *request, int status)
{
    *(int *)request->data = status;
}

/* libraft cannot be closed (B16), so its state is static. */
Test(raft_log_files, b26_a_first_write_that_cannot_be_submitted_is_reported)
{
    static struct raft_uv_transport transport;
    static struct raft_io io;
    char dir[] = "/tmp/ringkeep-log-XXXXXX", command[64];
    uint64_t index = 1;
    int status = -1;
    const struct raft_entry entry = { 1, RAFT_BARRIER, { &index, sizeof index }, NULL };
    struct raft_io_append request = { .data = &status };
    cr_assert_not_null(mkdtemp(dir));
    cr_assert_eq(raft_uv_tcp_init(&transport, uv_default_loop()), 0);
    cr_assert_eq(raft_uv_init(&io, uv_default_loop(), dir, &transport), 0);
    cr_assert_eq(io.init(&io, 1, "127.0.0.1:1"), 0);
    fail_submissions();
    cr_assert_eq(io.append(&io, &request, &entry, 1, on_appended), 0);
    while (uv_default_loop()->active_reqs.count > 0) {
        (void)uv_run(uv_default_loop(), UV_RUN_ONCE);
    }
    cr_expect_eq(status, RAFT_IOERR);
    (void)snprintf(command, sizeof command, "rm -r %s", dir);
    cr_expect_eq(system(command), 0);
}
