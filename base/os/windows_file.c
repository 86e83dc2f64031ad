/* SPDX-License-Identifier: Apache-2.0 */
/* Opens, reads, writes and locks files on Windows. */
#include "base/os/windows_api.h"

#include <stdarg.h>

#include "base/file.h"

#define SHARED (FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE)
/* A lock blocks reads of its range, so it covers one byte far beyond the end of any file. */
#define LOCK_OFFSET_HIGH 0x40000000u

HANDLE windows_handle_open(const char *path, DWORD rights)
{
    wchar_t wide[PATH_MAX];
    if (!windows_path(path, wide)) {
        return INVALID_HANDLE_VALUE;
    }
    const HANDLE file =
        CreateFileW(wide, rights, SHARED, NULL, OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS, NULL);
    (void)windows_check(file != INVALID_HANDLE_VALUE);
    return file;
}

HANDLE windows_handle_of(int fd)
{
    if (fd < 0) {
        return NULL; /* INVALID_HANDLE_VALUE also means this process */
    }
    return (HANDLE)_get_osfhandle(fd);
}

void windows_handle_close(const HANDLE *handle)
{
    if (*handle != INVALID_HANDLE_VALUE && *handle != NULL) {
        (void)CloseHandle(*handle);
    }
}

static DWORD disposition(int flags)
{
    if ((flags & O_CREAT) == 0) {
        return (flags & O_TRUNC) != 0 ? TRUNCATE_EXISTING : OPEN_EXISTING;
    }
    if ((flags & O_EXCL) != 0) {
        return CREATE_NEW;
    }
    return (flags & O_TRUNC) != 0 ? CREATE_ALWAYS : OPEN_ALWAYS;
}

int windows_open_with(const char *path, int flags, SECURITY_ATTRIBUTES *attributes)
{
    wchar_t wide[PATH_MAX];
    const DWORD rights = ((flags & O_WRONLY) != 0 ? FILE_READ_ATTRIBUTES : GENERIC_READ) |
                         ((flags & O_ACCMODE) != O_RDONLY ? GENERIC_WRITE : 0u);
    /* As in POSIX, an exclusive creation follows no link. */
    const DWORD options = (flags & O_EXCL) != 0 ? FILE_FLAG_OPEN_REPARSE_POINT : 0;
    if (!windows_path(path, wide)) {
        return -1;
    }
    const HANDLE file =
        CreateFileW(wide, rights, SHARED, attributes, disposition(flags), options, NULL);
    if (!windows_check(file != INVALID_HANDLE_VALUE)) {
        const DWORD kind = GetFileAttributesW(wide);
        if (kind != INVALID_FILE_ATTRIBUTES && (kind & FILE_ATTRIBUTE_DIRECTORY) != 0) {
            errno = (flags & O_EXCL) != 0 ? EEXIST : EISDIR;
        }
        return -1;
    }
    const int fd = _open_osfhandle((intptr_t)file, (flags & O_APPEND) | _O_BINARY | _O_NOINHERIT);
    if (fd < 0) {
        windows_handle_close(&file);
    }
    return fd;
}

int open(const char *path, int flags, ...)
{
    struct windows_permissions permissions;
    va_list rest;
    if ((flags & O_CREAT) == 0) {
        return windows_open_with(path, flags, NULL);
    }
    va_start(rest, flags);
    const mode_t mode = (mode_t)va_arg(rest, int);
    va_end(rest);
    if (!windows_permissions_init(&permissions, path, mode, 0)) {
        return -1;
    }
    return windows_open_with(path, flags, &permissions.attributes);
}

FILE *windows_fopen(const char *path, const char *mode)
{
    const bool updates = strchr(mode, '+') != NULL;
    const char plain[] = { mode[0], 'b', updates ? '+' : '\0', '\0' };
    int flags = O_RDONLY;
    if (mode[0] != 'r') {
        flags = O_WRONLY | O_CREAT | (mode[0] == 'a' ? O_APPEND : O_TRUNC);
    }
    if (updates) {
        flags = (flags & ~O_ACCMODE) | O_RDWR;
    }
    if (strchr(mode, 'x') != NULL) {
        flags |= O_EXCL;
    }
    const int fd = open(path, flags, 0644);
    if (fd < 0) {
        return NULL;
    }
    FILE *file = _fdopen(fd, plain);
    if (file == NULL) {
        file_close(&fd);
    }
    return file;
}

ssize_t read(int fd, void *out, size_t size)
{
    return _read(fd, out, (unsigned)MIN(size, INT_MAX));
}

ssize_t write(int fd, const void *data, size_t size)
{
    return _write(fd, data, (unsigned)MIN(size, INT_MAX));
}

/* The C runtime's version ignores access control lists. */
int windows_access(const char *path, int wanted)
{
    const DWORD rights = ((wanted & R_OK) != 0 ? FILE_READ_DATA : 0u) |
                         ((wanted & W_OK) != 0 ? FILE_WRITE_DATA : 0u);
    HANDLE_SCOPED file = windows_handle_open(path, rights);
    return file == INVALID_HANDLE_VALUE ? -1 : 0;
}

int windows_unlink(const char *path)
{
    wchar_t wide[PATH_MAX];
    if (!windows_path(path, wide) || !windows_check(DeleteFileW(wide))) {
        return -1;
    }
    return 0;
}

uint64_t os_file_stamp(const char *path)
{
    BY_HANDLE_FILE_INFORMATION info;
    FILE_BASIC_INFO times;
    HANDLE_SCOPED file = windows_handle_open(path, FILE_READ_ATTRIBUTES);
    if (!GetFileInformationByHandle(file, &info) ||
        !GetFileInformationByHandleEx(file, FileBasicInfo, &times, sizeof times)) {
        return 0;
    }
    return (uint64_t)times.ChangeTime.QuadPart + (uint64_t)times.LastWriteTime.QuadPart +
           ((uint64_t)info.nFileIndexHigh << 32 | info.nFileIndexLow);
}

bool os_file_try_lock(int fd)
{
    OVERLAPPED range = { .OffsetHigh = LOCK_OFFSET_HIGH };
    const DWORD how = LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY;
    return windows_check(LockFileEx(windows_handle_of(fd), how, 0, 1, 0, &range));
}

void os_file_unlock(int fd)
{
    (void)UnlockFile(windows_handle_of(fd), 0, LOCK_OFFSET_HIGH, 1, 0);
}
