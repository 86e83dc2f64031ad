/* SPDX-License-Identifier: Apache-2.0 */
/* File helpers: complete reads and writes, atomic replacement and directory syncs. */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/syserr.h"

void file_close(const int *fd)
{
    const int why = errno;
    if (*fd >= 0) {
        (void)close(*fd);
    }
    errno = why;
}

bool file_is_private(const struct stat *st)
{
    const mode_t allowed = st->st_uid == 0 ? S_IRGRP : 0;
    return (st->st_mode & (S_IRWXG | S_IRWXO) & ~allowed) == 0;
}

enum err file_read(int fd, void *out, size_t size, size_t *got)
{
    *got = 0;
    while (*got < size) {
        const ssize_t n = read(fd, (uint8_t *)out + *got, size - *got);
        if (n == 0) {
            return ERR_OK;
        }
        if (n < 0 && errno != EINTR) {
            return syserr("read descriptor %d", fd);
        }
        *got += n > 0 ? (size_t)n : 0;
    }
    return ERR_OK;
}

enum err file_write(int fd, struct bytes data)
{
    while (data.size > 0) {
        const ssize_t n = write(fd, data.data, data.size);
        if (n < 0 && errno != EINTR) {
            return syserr("write to descriptor %d", fd);
        }
        data = n > 0 ? bytes_of(data.data + n, data.size - (size_t)n) : data;
    }
    return ERR_OK;
}

/* -- names --------------------------------------------------------------------------------- */

enum err file_sync_directory(const char *directory)
{
    FD_SCOPED fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 && fsync(fd) == 0 ? ERR_OK : syserr("sync the directory %s", directory);
}

enum err file_sync_name(const char *path)
{
    char directory[PATH_MAX];
    const char *slash = strrchr(path, '/');
    const size_t size = slash == NULL ? 0 : slash == path ? 1 : (size_t)(slash - path);
    if (size >= sizeof directory) {
        return ERR_TOO_LARGE;
    }
    memcpy(directory, path, size);
    directory[size] = '\0';
    return file_sync_directory(size == 0 ? "." : directory);
}

static enum err write_fresh(const char *path, struct bytes data, mode_t mode)
{
    (void)unlink(path); /* left over from an interrupted run */
    FD_SCOPED fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode);
    if (fd < 0 || fchmod(fd, mode) != 0) {
        return ERR_IO;
    }
    TRY(file_write(fd, data));
    return fsync(fd) == 0 ? ERR_OK : ERR_IO;
}

enum err file_replace(const char *path, struct bytes data, mode_t mode)
{
    char fresh[PATH_MAX];
    const int n = snprintf(fresh, sizeof fresh, "%s.new", path);
    if (n < 0 || (size_t)n >= sizeof fresh) {
        return ERR_TOO_LARGE;
    }
    if (write_fresh(fresh, data, mode) != ERR_OK || rename(fresh, path) != 0) {
        const int why = errno;
        (void)unlink(fresh);
        return syserr_code(why, "write %s", path);
    }
    return file_sync_name(path);
}

enum err file_erase(const char *path)
{
    static const uint8_t zeros[4096];
    struct stat st;
    FD_SCOPED fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return errno == ENOENT ? ERR_OK : syserr("erase %s", path);
    }
    for (size_t left = (size_t)st.st_size; left > 0;) {
        const size_t size = left < sizeof zeros ? left : sizeof zeros;
        TRY(file_write(fd, bytes_of(zeros, size)));
        left -= size;
    }
    return fsync(fd) == 0 && ftruncate(fd, 0) == 0 && fsync(fd) == 0 ? ERR_OK
                                                                     : syserr("erase %s", path);
}
