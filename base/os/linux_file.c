/* SPDX-License-Identifier: Apache-2.0 */
/* Atomic replacement, directory syncs and erasure of files on Linux. */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/random.h"
#include "base/syserr.h"

bool file_is_private(const struct stat *st)
{
    const mode_t allowed = st->st_uid == 0 ? S_IRGRP : 0;
    return (st->st_mode & (S_IRWXG | S_IRWXO) & ~allowed) == 0;
}

/* Prefers open, because TSan does not see openat, and would report a reused number as a race. */
static int open_in(int at, const char *path, int flags, mode_t mode)
{
    if (at == AT_FDCWD) {
        return open(path, flags, mode);
    }
    return openat(at, path, flags, mode);
}

/* -- names --------------------------------------------------------------------------------- */

static enum err sync_directory_at(int at, const char *directory)
{
    FD_SCOPED fd = open_in(at, directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    REQUIRE(fd >= 0 && fsync(fd) == 0, syserr("sync the directory %s", directory));
    return ERR_OK;
}

enum err file_sync_directory(const char *directory)
{
    return sync_directory_at(AT_FDCWD, directory);
}

static enum err sync_name_at(int at, const char *path)
{
    char directory[PATH_MAX];
    const char *slash = strrchr(path, '/');
    size_t size = 0;
    if (slash != NULL) {
        if (slash == path) {
            size = 1;
        } else {
            size = (size_t)(slash - path);
        }
    }
    if (size >= sizeof directory) {
        errno = ENAMETOOLONG;
        return ERR_TOO_LARGE;
    }
    memcpy(directory, path, size);
    directory[size] = '\0';
    return sync_directory_at(at, size == 0 ? "." : directory);
}

enum err file_sync_name(const char *path)
{
    return sync_name_at(AT_FDCWD, path);
}

/* EINVAL means that the file system or device has no way to sync. */
static bool sync_content(int fd)
{
    return fsync(fd) == 0 || errno == EINVAL;
}

/* A directory without read permission cannot be opened, so its whole file system is synced. */
static bool sync_entry(int fd, int at, const char *path)
{
    if (sync_name_at(at, path) == ERR_OK) {
        return true;
    }
    syserr_clear();
    return errno == EINVAL || (errno == EACCES && syncfs(fd) == 0);
}

enum err file_sync(int fd, const char *path)
{
    REQUIRE(sync_content(fd) && sync_entry(fd, AT_FDCWD, path), syserr("sync %s", path));
    return ERR_OK;
}

enum err file_make_directory(const char *path, mode_t mode, bool *created)
{
    char parent[PATH_MAX + sizeof "/../"];
    const bool is_new = mkdir(path, mode) == 0;
    if (created != NULL) {
        *created = is_new;
    }
    if (!is_new) {
        REQUIRE(errno == EEXIST, syserr("create %s", path));
        return ERR_OK;
    }
    (void)snprintf(parent, sizeof parent, "%s/../", path); /* the path may end in a slash */
    FD_SCOPED fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || !sync_entry(fd, AT_FDCWD, parent)) {
        const int saved_errno = errno;
        (void)rmdir(path); /* otherwise the next attempt would skip the sync */
        return syserr_code(saved_errno, "create %s", path);
    }
    return ERR_OK;
}

/* -- the writer ---------------------------------------------------------------------------- */

/* The maximum number of bytes that a temporary name adds to a path. */
#define TEMPORARY_SUFFIX (sizeof ".ringkeep-0123456789abcdef")

/* Returns the length of the path's directory part, including the final slash. */
static int directory_size(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL) {
        return 0;
    }
    return (int)(slash - path) + 1;
}

static void choose_name(struct file_writer *w)
{
    const char *path = w->path;
    if ((w->options & FILE_EXCLUSIVE) != 0) {
        (void)snprintf(w->temporary, sizeof w->temporary, "%s", path);
    } else if ((w->options & FILE_SOLE_WRITER) != 0) {
        (void)snprintf(w->temporary, sizeof w->temporary, "%s.new", path);
        (void)unlinkat(w->at, w->temporary, 0);
    } else {
        (void)snprintf(w->temporary, sizeof w->temporary, "%.*s.ringkeep-%016llx",
                       directory_size(path), path, (unsigned long long)random_u64(random_system()));
    }
}

/* The chosen name may belong to another file, which must not be removed. */
static enum err fail_naming(struct file_writer *w)
{
    w->temporary[0] = '\0';
    return syserr("write %s", w->path);
}

static int open_unnamed(int at, const char *path, mode_t mode)
{
    char directory[PATH_MAX];
    (void)snprintf(directory, sizeof directory, "%.*s.", directory_size(path), path);
    if (access("/proc/self/fd", X_OK) == 0) {
        return open_in(at, directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, mode);
    }
    return -1;
}

static enum err link_unnamed(struct file_writer *w)
{
    char self[32];
    (void)snprintf(self, sizeof self, "/proc/self/fd/%d", w->fd);
    choose_name(w);
    if (linkat(AT_FDCWD, self, w->at, w->temporary, AT_SYMLINK_FOLLOW) == 0) {
        return ERR_OK;
    }
    return fail_naming(w);
}

enum err file_writer_open(struct file_writer *w, const char *path, mode_t mode, unsigned options)
{
    return file_writer_open_at(w, AT_FDCWD, path, mode, options);
}

enum err file_writer_open_at(
    struct file_writer *w, int at, const char *path, mode_t mode, unsigned options)
{
    struct stat st;
    *w = (struct file_writer){ .fd = -1, .at = at, .options = options, .path = path };
    if (strlen(path) + TEMPORARY_SUFFIX > sizeof w->temporary) {
        errno = ENAMETOOLONG;
        return ERR_TOO_LARGE;
    }
    if ((options & FILE_EXCLUSIVE) != 0 && fstatat(at, path, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        return syserr_code(EEXIST, "write %s", path);
    }
    if ((options & FILE_UNNAMED) != 0) {
        w->fd = open_unnamed(at, path, mode);
    }
    if (w->fd < 0) {
        choose_name(w);
        w->fd = open_in(at, w->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    }
    if (w->fd >= 0) {
        return ERR_OK;
    }
    return fail_naming(w);
}

/* Without a sync, a network file system reports write errors only when a descriptor is closed. */
static bool flush_content(int fd)
{
    const int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    return copy >= 0 && close(copy) == 0;
}

enum err file_writer_flush(const struct file_writer *w)
{
    if ((w->options & FILE_NO_SYNC) != 0) {
        REQUIRE(flush_content(w->fd), syserr("write %s", w->path));
    } else {
        REQUIRE(sync_content(w->fd), syserr("write %s", w->path));
    }
    return ERR_OK;
}

enum err file_writer_commit(struct file_writer *w)
{
    const bool durable = (w->options & FILE_NO_SYNC) == 0;
    TRY(file_writer_flush(w));
    if (w->temporary[0] == '\0') {
        TRY(link_unnamed(w));
        if (durable && !sync_content(w->fd)) { /* the link count has changed */
            return syserr("write %s", w->path);
        }
    }
    if ((w->options & FILE_EXCLUSIVE) == 0 && renameat(w->at, w->temporary, w->at, w->path) != 0) {
        return syserr("write %s", w->path);
    }
    if (durable && !sync_entry(w->fd, w->at, w->path)) {
        return syserr("sync the directory of %s", w->path);
    }
    w->temporary[0] = '\0';
    return ERR_OK;
}

void file_writer_drop(struct file_writer *w)
{
    const int saved_errno = errno;
    file_close(&w->fd);
    if (w->temporary[0] != '\0') {
        (void)unlinkat(w->at, w->temporary, 0);
    }
    w->fd = -1;
    w->temporary[0] = '\0';
    errno = saved_errno;
}

enum err file_save(const char *path, struct bytes data, mode_t mode, unsigned options)
{
    FILE_WRITER_SCOPED w = { .fd = -1 };
    TRY(file_writer_open(&w, path, mode, options));
    if (fchmod(w.fd, mode) != 0 || file_write(w.fd, data) != ERR_OK) {
        return syserr("write %s", path);
    }
    return file_writer_commit(&w);
}

/* -- erasure ------------------------------------------------------------------------------- */

enum err file_erase(const char *path)
{
    static const uint8_t zeros[4096];
    struct stat st;
    FD_SCOPED fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        REQUIRE(errno == ENOENT, syserr("erase %s", path));
        return ERR_OK;
    }
    for (size_t left = (size_t)st.st_size; left > 0;) {
        const size_t size = left < sizeof zeros ? left : sizeof zeros;
        TRY(file_write(fd, bytes_of(zeros, size)));
        left -= size;
    }
    REQUIRE(fsync(fd) == 0 && ftruncate(fd, 0) == 0 && fsync(fd) == 0, syserr("erase %s", path));
    return ERR_OK;
}

enum err file_set_aside(const char *path)
{
    char aside[PATH_MAX];
    REQUIRE(snprintf(aside, sizeof aside, "%s.damaged", path) < (int)sizeof aside, ERR_TOO_LARGE);
    if (rename(path, aside) == 0) {
        return file_sync_name(path);
    }
    REQUIRE(errno == ENOENT, syserr("rename %s", path));
    return ERR_OK;
}
