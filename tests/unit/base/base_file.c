/* SPDX-License-Identifier: Apache-2.0 */
/* Tests reading complete files and replacing them atomically. A failure leaves the file
 * unchanged. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

TestSuite(file, .timeout = 20);

enum { LARGE_SIZE = 300000 }; /* more than a pipe holds */
static char directory[] = "/tmp/ringkeep-file-XXXXXX", path[64], temp_path[72];

static void begin(void)
{
    cr_assert_not_null(mkdtemp(directory));
    (void)snprintf(path, sizeof path, "%s/name", directory);
    (void)snprintf(temp_path, sizeof temp_path, "%s.new", path);
}

static void end(void)
{
    (void)unlink(path);
    (void)unlink(temp_path);
    cr_expect_eq(rmdir(directory), 0, "something was left behind");
}

static void expect_content(const char *text)
{
    char have[64] = "";
    size_t size = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    cr_assert_eq(file_read(fd, have, sizeof have - 1, &size), ERR_OK);
    cr_expect_str_eq(have, text);
    cr_expect_eq(size, strlen(text));
}

static void *write_large(void *arg)
{
    static uint8_t data[LARGE_SIZE];
    const int fd = *(const int *)arg;
    memset(data, 7, sizeof data);
    const enum err e = file_write(fd, bytes_of(data, sizeof data));
    (void)close(fd);
    return e == ERR_OK ? arg : NULL;
}

Test(file, short_reads_and_writes_are_continued_until_complete)
{
    static uint8_t data[LARGE_SIZE + 1];
    int ends[2];
    size_t size = 0;
    pthread_t writer;
    void *written = NULL;
    cr_assert_eq(pipe(ends), 0);
    cr_assert_eq(pthread_create(&writer, NULL, write_large, &ends[1]), 0);
    cr_expect_eq(file_read(ends[0], data, 1000, &size), ERR_OK);
    cr_expect_eq(size, 1000);
    cr_expect_eq(file_read(ends[0], data, sizeof data, &size), ERR_OK);
    cr_expect_eq(size, LARGE_SIZE - 1000);
    cr_expect_eq(data[LARGE_SIZE - 1001], 7);
    (void)pthread_join(writer, &written);
    cr_expect_not_null(written);
    (void)close(ends[0]);
}

Test(file, an_io_error_preserves_errno)
{
    uint8_t byte = 0;
    size_t size = 9;
    FD_SCOPED fd = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    cr_expect_eq(file_read(fd, &byte, 1, &size), ERR_IO);
    cr_expect_eq(errno, EISDIR);
    cr_expect_eq(size, 0);
    cr_expect_eq(file_write(fd, bytes_of("x", 1)), ERR_IO);
    cr_expect_eq(errno, EBADF);
}

Test(file, replace_writes_content_and_mode_and_leaves_no_temporary_file, .init = begin, .fini = end)
{
    struct stat st;
    cr_assert_eq(file_replace(path, bytes_of("first", 5), 0640), ERR_OK);
    expect_content("first");
    cr_assert_eq(stat(path, &st), 0);
    cr_expect_eq(st.st_mode & 0777, 0640);
    cr_assert_eq(file_replace(path, bytes_of("2nd", 3), 0600), ERR_OK);
    expect_content("2nd");
    cr_expect_neq(access(temp_path, F_OK), 0);
}

/* A symlink at the temporary file's name is removed, not followed. */
Test(file, a_stale_temporary_file_does_not_block_replacement, .init = begin, .fini = end)
{
    cr_assert_eq(file_replace(path, bytes_of("first", 5), 0600), ERR_OK);
    cr_assert_eq(symlink("/dev/full", temp_path), 0);
    cr_assert_eq(file_replace(path, bytes_of("2nd", 3), 0600), ERR_OK);
    expect_content("2nd");
}

Test(file, a_failed_replacement_keeps_the_old_content, .init = begin, .fini = end)
{
    char longer[PATH_MAX + 1] = "";
    cr_assert_eq(file_replace(path, bytes_of("first", 5), 0600), ERR_OK);
    cr_assert_eq(mkdir(temp_path, 0700), 0);
    cr_expect_eq(file_replace(path, bytes_of("2nd", 3), 0600), ERR_IO);
    cr_expect_eq(errno, EEXIST);
    expect_content("first");
    cr_assert_eq(rmdir(temp_path), 0);
    memset(longer, 'a', PATH_MAX - 2);
    cr_expect_eq(file_replace(longer, bytes_of("x", 1), 0600), ERR_TOO_LARGE);
}

Test(file, syncing_a_name_requires_only_its_parent_directory, .init = begin, .fini = end)
{
    cr_expect_eq(file_sync_name(path), ERR_OK);
    cr_expect_eq(file_sync_name("no-folder-here"), ERR_OK);
    cr_expect_eq(file_sync_name("/top"), ERR_OK);
    cr_expect_eq(file_sync_name("/no/such/folder"), ERR_IO);
    cr_expect_eq(file_sync_directory(path), ERR_IO);
}

static const unsigned variants[] = { 0, FILE_UNNAMED, FILE_SOLE_WRITER, FILE_NO_SYNC };

Test(file, only_a_commit_replaces_the_file, .init = begin, .fini = end)
{
    for (size_t i = 0; i < 2 * (sizeof variants / sizeof variants[0]); i++) {
        const bool commits = i % 2 == 1;
        struct file_writer w;
        cr_assert_eq(file_replace(path, bytes_of_text("old"), 0600), ERR_OK);
        cr_assert_eq(file_writer_open(&w, path, 0600, variants[i / 2]), ERR_OK);
        cr_assert_eq(file_write(w.fd, bytes_of_text("new")), ERR_OK);
        expect_content("old");
        cr_assert(!commits || file_writer_commit(&w) == ERR_OK);
        file_writer_drop(&w);
        expect_content(commits ? "new" : "old");
    }
}

Test(file, exactly_one_of_two_exclusive_writers_succeeds, .init = begin, .fini = end)
{
    for (size_t i = 0; i < sizeof variants / sizeof variants[0]; i++) {
        const unsigned options = FILE_EXCLUSIVE | variants[i];
        struct file_writer w;
        cr_assert_eq(file_writer_open(&w, path, 0600, options), ERR_OK);
        cr_assert_eq(file_write(w.fd, bytes_of_text("first")), ERR_OK);
        const bool second = file_save(path, bytes_of_text("second"), 0600, options) == ERR_OK;
        cr_expect_eq(file_writer_commit(&w), second ? ERR_IO : ERR_OK);
        file_writer_drop(&w);
        cr_expect_eq(file_save(path, bytes_of_text("third"), 0600, options), ERR_IO);
        cr_expect_eq(errno, EEXIST);
        expect_content(second ? "second" : "first");
        cr_assert_eq(unlink(path), 0);
    }
}

Test(file, a_directory_without_read_permission_accepts_files, .init = begin, .fini = end)
{
    const uid_t user = geteuid();
    bool created = false;
    cr_assert_eq(chmod(directory, 0333), 0);
    cr_assert(user != 0 || seteuid(65534) == 0);
    cr_expect_eq(file_save(path, bytes_of_text("x"), 0600, FILE_UNNAMED), ERR_OK);
    cr_expect(file_make_directory(temp_path, 0700, &created) == ERR_OK && created);
    cr_expect(file_make_directory(temp_path, 0700, &created) == ERR_OK && !created);
    cr_assert_eq(seteuid(user), 0);
    expect_content("x");
    cr_expect_eq(rmdir(temp_path), 0);
}
