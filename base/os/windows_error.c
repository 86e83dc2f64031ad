/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the errors of Windows to errno values, and describes those. */
#include "base/os/windows_api.h"

#ifndef ERROR_DISK_QUOTA_EXCEEDED
#define ERROR_DISK_QUOTA_EXCEEDED 1295
#endif

static const struct {
    DWORD error;
    int number;
    const char *text; /* NULL if the C runtime has one */
} errors[] = {
    { WSAEWOULDBLOCK, EAGAIN, NULL },
    { WSAEINTR, EINTR, NULL },
    { WSAEACCES, EACCES, NULL },
    { WSAEINVAL, EINVAL, NULL },
    { WSAEMFILE, EMFILE, NULL },
    { WSAENOBUFS, ENOMEM, NULL },
    { WSAESHUTDOWN, EPIPE, NULL },
    { WSAEADDRINUSE, EADDRINUSE, "Address already in use" },
    { WSAEADDRNOTAVAIL, EADDRNOTAVAIL, "Address not available" },
    { WSAEAFNOSUPPORT, EAFNOSUPPORT, "Address family not supported" },
    { WSAECONNABORTED, ECONNABORTED, "Connection aborted" },
    { WSAECONNREFUSED, ECONNREFUSED, "Connection refused" },
    { WSAECONNRESET, ECONNRESET, "Connection reset by peer" },
    { WSAEHOSTUNREACH, EHOSTUNREACH, "No route to host" },
    { WSAENETDOWN, ENETDOWN, "Network is down" },
    { WSAENETUNREACH, ENETUNREACH, "Network is unreachable" },
    { WSAETIMEDOUT, ETIMEDOUT, "Connection timed out" },
    { ERROR_SUCCESS, 0, NULL },
    { ERROR_FILE_NOT_FOUND, ENOENT, NULL },
    { ERROR_PATH_NOT_FOUND, ENOENT, NULL },
    { ERROR_INVALID_DRIVE, ENOENT, NULL },
    { ERROR_INVALID_NAME, ENXIO, "Invalid file name: check it for \" * : < > ? and |" },
    { ERROR_BAD_PATHNAME, ENOENT, NULL },
    { ERROR_DIRECTORY, ENOTDIR, NULL },
    { ERROR_ACCESS_DENIED, EACCES, NULL },
    { ERROR_WRITE_PROTECT, EROFS, NULL },
    { ERROR_FILE_EXISTS, EEXIST, NULL },
    { ERROR_ALREADY_EXISTS, EEXIST, NULL },
    { ERROR_DIR_NOT_EMPTY, ENOTEMPTY, NULL },
    { ERROR_SHARING_VIOLATION, EBUSY, "The file is in use: close it, or choose another" },
    { ERROR_LOCK_VIOLATION, EAGAIN, NULL },
    { ERROR_DISK_FULL, ENOSPC, NULL },
    { ERROR_HANDLE_DISK_FULL, ENOSPC, NULL },
    { ERROR_DISK_QUOTA_EXCEEDED, EDQUOT, "Disk quota exceeded" },
    { ERROR_FILENAME_EXCED_RANGE, ENAMETOOLONG, NULL },
    { ERROR_INSUFFICIENT_BUFFER, ENAMETOOLONG, NULL },
    { ERROR_NO_UNICODE_TRANSLATION, EILSEQ, "Text is not valid UTF-8" },
    { ERROR_NOT_ENOUGH_MEMORY, ENOMEM, NULL },
    { ERROR_OUTOFMEMORY, ENOMEM, NULL },
    { ERROR_TOO_MANY_OPEN_FILES, EMFILE, NULL },
    { ERROR_INVALID_HANDLE, EBADF, NULL },
    { ERROR_INVALID_FUNCTION, EINVAL, NULL },
    { ERROR_INVALID_PARAMETER, EINVAL, NULL },
    { ERROR_BROKEN_PIPE, EPIPE, NULL },
    { ERROR_NO_DATA, EPIPE, NULL },
};

int windows_errno(DWORD error)
{
    for (size_t i = 0; i < ARRAYSIZE(errors); i++) {
        if (errors[i].error == error) {
            return errors[i].number;
        }
    }
    return EIO;
}

int windows_fail(void)
{
    const int number = windows_errno(GetLastError());
    errno = number;
    return -1;
}

bool windows_check(BOOL succeeded)
{
    if (!succeeded) {
        (void)windows_fail();
    }
    return succeeded;
}

const char *windows_strerror(int number)
{
    for (size_t i = 0; i < ARRAYSIZE(errors); i++) {
        if (errors[i].number == number && errors[i].text != NULL) {
            return errors[i].text;
        }
    }
    return (strerror)(number); /* its buffer belongs to the thread */
}

void windows_assert(const char *condition, const char *file, unsigned line)
{
    (void)fprintf(stderr, "%s:%u: assertion failed: %s\n", file, line, condition);
    abort();
}

int strerror_r(int number, char *out, size_t capacity)
{
    (void)snprintf(out, capacity, "%s", windows_strerror(number));
    return 0;
}
