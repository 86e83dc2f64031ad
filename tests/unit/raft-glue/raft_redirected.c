/* SPDX-License-Identifier: Apache-2.0 */
/* Provokes the faults that RAFT_WRAPPED in flags.mk closes, in libraft's real file and message
 * code. tests/build.mk routes some of libraft's system calls through this file. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <raft/uv.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raft-glue/log_files.h"
#include "raft-glue/workarounds/listing.h"
#include "raft-glue/workarounds/padding.h"
#include "tests/lib/raft/raft_junk.h"

#define JUNK 0xa5
#define OLDER "snapshot-1-1-1"
#define NEWER "snapshot-1-2-2"

libraft_list UvList;
libraft_encode_message uvEncodeMessage;

/* -- injected faults -- */

static atomic_int interruptions, busy_writes, loop_writes;
static const char *unreadable, *vanishing;
static bool no_memory;

__typeof__(posix_fallocate) __real_posix_fallocate, __wrap_posix_fallocate;
__typeof__(uv_fs_stat) __real_uv_fs_stat, __wrap_uv_fs_stat;
__typeof__(raft_realloc) __real_raft_realloc, __wrap_raft_realloc;
__typeof__(__real_UvOsIoSubmit) __real_io_submit, __wrap_io_submit;
libraft_await_writes __real_io_getevents, __wrap_io_getevents;

int __wrap_posix_fallocate(int fd, off_t offset, off_t size)
{
    if (interruptions > 0) {
        interruptions--;
        return EINTR;
    }
    return __real_posix_fallocate(fd, offset, size);
}

int __wrap_uv_fs_stat(uv_loop_t *loop, uv_fs_t *request, const char *path, uv_fs_cb cb)
{
    if (unreadable != NULL && strstr(path, unreadable) != NULL) {
        return UV_EIO;
    }
    const int rc = __real_uv_fs_stat(loop, request, path, cb);
    if (vanishing != NULL && strstr(path, vanishing) != NULL) {
        (void)unlink(path);
    }
    return rc;
}

void *__wrap_raft_realloc(void *p, size_t size)
{
    if (no_memory) {
        return NULL;
    }
    return __real_raft_realloc(p, size);
}

/* Drops RWF_NOWAIT, so that only the test decides which write would block. */
int __wrap_io_submit(aio_context_t context, long count, struct iocb **requests)
{
    loop_writes += (requests[0]->aio_flags & IOCB_FLAG_RESFD) != 0;
    requests[0]->aio_rw_flags &= ~RWF_NOWAIT;
    return __real_io_submit(context, count, requests);
}

int __wrap_io_getevents(
    aio_context_t context, long min, long max, struct io_event *done, struct timespec *wait)
{
    const int count = __real_io_getevents(context, min, max, done, wait);
    if (count == 1 && busy_writes > 0) {
        busy_writes--;
        done->res = -EAGAIN;
    }
    return count;
}

/* -- a log in a directory; libraft cannot be closed (B16), so its state is static -- */

static char dir[] = "/var/tmp/ringkeep-log-XXXXXX";
static struct raft_io io;
static struct raft_server server = { 1, (char[]){ "member" }, RAFT_VOTER };
static const struct raft_configuration alone = { &server, 1 }; /* has seven bytes of padding */
static uint64_t payload = 1;
static struct raft_entry entry = { 1, RAFT_BARRIER, { &payload, sizeof payload }, NULL };
static struct {
    void *snapshots, *segments;
    size_t snapshot_count, segment_count;
} found;

static int run_in_dir(const char *script)
{
    char command[256];
    (void)snprintf(command, sizeof command, "cd %s && %s", dir, script);
    return system(command);
}

static void make_dir(void)
{
    cr_assert_not_null(mkdtemp(dir));
}

static void remove_dir(void)
{
    cr_expect_eq(run_in_dir("rm -r \"$PWD\""), 0);
}

TestSuite(raft_redirected, .init = make_dir, .fini = remove_dir, .timeout = 60);

static void open_log(void)
{
    static struct raft_uv_transport transport;
    cr_assert_eq(raft_uv_tcp_init(&transport, uv_default_loop()), 0);
    cr_assert_eq(raft_uv_init(&io, uv_default_loop(), dir, &transport), 0);
    cr_assert_eq(io.init(&io, 1, "127.0.0.1:1"), 0, "%s", io.errmsg);
    raft_uv_set_segment_size(&io, 65536);
}

static int status = -1;

static void on_appended(struct raft_io_append *request, int result)
{
    (void)request;
    status = result;
}

static void on_put(struct raft_io_snapshot_put *request, int result)
{
    (void)request;
    status = result;
}

static int await_status(void)
{
    while (status == -1 || uv_default_loop()->active_reqs.count > 0) {
        (void)uv_run(uv_default_loop(), UV_RUN_ONCE);
    }
    return status;
}

static int append(void)
{
    static struct raft_io_append request;
    cr_assert_eq(io.append(&io, &request, &entry, 1, on_appended), 0);
    return await_status();
}

/* -- B27 -- */

static void open_with_snapshots(void)
{
    open_log();
    cr_assert_eq(io.bootstrap(&io, &alone), 0);
    cr_assert_eq(run_in_dir("for f in " OLDER " " NEWER "; do echo >$f; echo >$f.meta; done"), 0);
}

static int list(void)
{
    memset(&found, JUNK, sizeof found);
    return UvList(io.impl, &found.snapshots, &found.snapshot_count, &found.segments,
                  &found.segment_count, io.errmsg);
}

static void expect_no_list(int code, const char *text)
{
    cr_expect_eq(list(), code);
    cr_expect(found.snapshots == NULL && found.segments == NULL);
    cr_expect_not_null(strstr(io.errmsg, text), "%s", io.errmsg);
}

Test(raft_redirected, b27_an_error_before_the_last_name_fails_only_that_listing)
{
    open_with_snapshots();
    unreadable = OLDER;
    expect_no_list(RAFT_IOERR, OLDER);
    unreadable = NULL;
    cr_expect_eq(list(), 0);
    cr_expect(found.snapshot_count == 2 && found.segment_count == 1);
}

Test(raft_redirected, b27_an_error_at_the_last_name_returns_no_freed_list)
{
    open_with_snapshots();
    unreadable = NEWER;
    expect_no_list(RAFT_IOERR, NEWER);
}

Test(raft_redirected, b27_a_log_does_not_load_without_one_of_its_segments)
{
    raft_term term = 0;
    raft_id vote = 0;
    raft_index first = 0;
    struct raft_snapshot *snapshot = NULL;
    struct raft_entry *entries = NULL;
    size_t count = 0;
    open_log();
    cr_assert_eq(io.bootstrap(&io, &alone), 0);
    no_memory = true;
    cr_expect_eq(io.load(&io, &term, &vote, &snapshot, &first, &entries, &count), RAFT_NOMEM);
}

Test(raft_redirected, b27_an_unreadable_directory_leaves_nothing_to_free)
{
    open_log();
    cr_assert_eq(rmdir(dir), 0);
    expect_no_list(RAFT_IOERR, "directory");
    cr_assert_eq(mkdir(dir, 0700), 0);
}

Test(raft_redirected, b27_a_snapshot_that_is_being_removed_is_no_error)
{
    open_with_snapshots();
    vanishing = OLDER;
    cr_expect_eq(list(), 0);
    cr_expect_eq(found.snapshot_count, 1);
}

/* -- B28 -- */

Test(raft_redirected, b28_an_interrupted_preallocation_is_repeated)
{
    open_log();
    interruptions = 3;
    cr_expect_eq(append(), 0);
    cr_expect_eq(interruptions, 0);
}

/* -- B29 and B19 -- */

Test(raft_redirected, b29_no_message_carries_heap_bytes)
{
    const struct raft_message messages[] = {
        { .type = RAFT_IO_APPEND_ENTRIES },
        { .type = RAFT_IO_APPEND_ENTRIES, .append_entries = { .entries = &entry, .n_entries = 1 } },
        { .type = RAFT_IO_APPEND_ENTRIES_RESULT },
        { .type = RAFT_IO_REQUEST_VOTE },
        { .type = RAFT_IO_REQUEST_VOTE_RESULT },
        { .type = RAFT_IO_INSTALL_SNAPSHOT, .install_snapshot = { .conf = alone } },
        { .type = RAFT_IO_TIMEOUT_NOW },
    };
    raft_junk_use();
    for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++) {
        uv_buf_t *parts = NULL;
        unsigned count = 0;
        cr_assert_eq(uvEncodeMessage(&messages[i], &parts, &count), 0);
        cr_expect_null(memchr(parts[0].base, JUNK, parts[0].len), "message %zu", i);
        raft_free(parts[0].base);
        raft_free(parts);
    }
}

Test(raft_redirected, b19_no_stored_configuration_carries_heap_bytes)
{
    struct raft_io_snapshot_put request = { 0 };
    const struct raft_snapshot snapshot = { 1, 1, alone, 1, &entry.buf, 1 };
    raft_junk_use();
    open_log();
    cr_assert_eq(io.bootstrap(&io, &alone), 0);
    cr_assert_eq(io.recover(&io, &alone), 0);
    cr_assert_eq(io.snapshot_put(&io, 10, &request, &snapshot, on_put), 0);
    cr_assert_eq(await_status(), 0);
    cr_expect_eq(run_in_dir("test $(tail -qc 7 0* *.meta | tr -dc '\\0' | wc -c) = 21"), 0);
}

/* -- B30 -- */

Test(raft_redirected, b30_a_probe_that_would_block_leaves_asynchronous_writes_on)
{
    busy_writes = 2; /* the probe, and the first entry, which a thread must then write */
    open_log();
    if (busy_writes == 2) {
        cr_skip_test("the file system of %s has no direct I/O", dir);
    }
    cr_expect_eq(append(), 0);
    cr_expect_eq(loop_writes, 1);
    cr_expect_eq(busy_writes, 0);
}
