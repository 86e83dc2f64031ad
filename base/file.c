/* SPDX-License-Identifier: Apache-2.0 */
/* Complete reads and writes. The other file helpers are in base/os/. */
#include "base/file.h"

#include <errno.h>
#include <unistd.h>

#include "base/syserr.h"

void file_close(const int *fd)
{
    const int saved_errno = errno;
    if (*fd >= 0) {
        (void)close(*fd);
    }
    errno = saved_errno;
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
        if (n > 0) {
            *got += (size_t)n;
        }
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
        if (n > 0) {
            data = bytes_of(data.data + n, data.size - (size_t)n);
        }
    }
    return ERR_OK;
}

enum err file_replace(const char *path, struct bytes data, mode_t mode)
{
    return file_save(path, data, mode, FILE_SOLE_WRITER);
}
