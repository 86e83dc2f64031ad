/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and replaces files on Windows (base/file.h, base/os/owned_file.h). A file has its final
 * permissions from its creation. A link at its path is replaced, and never followed. */
#include "base/os/windows_api.h"

#include "base/file.h"
#include "base/os/owned_file.h"
#include "base/syserr.h"

static enum err start(
    struct file_writer *w, const char *path, mode_t mode, unsigned options, unsigned grants)
{
    struct windows_permissions permissions;
    char name[PATH_MAX];
    unsigned long long number = 0;
    *w = (struct file_writer){ .fd = -1, .options = options, .path = path };
    os_random(&number, sizeof number);
    if (snprintf(name, sizeof name, "%.*s.ringkeep-%016llx", (int)os_path_directory_size(path),
                 path, number) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return ERR_TOO_LARGE;
    }
    if ((options & FILE_EXCLUSIVE) != 0 && access(path, F_OK) == 0) {
        return syserr_code(EEXIST, "write %s", path);
    }
    if (windows_permissions_init(&permissions, path, mode, grants)) {
        w->fd = windows_open_with(name, O_WRONLY | O_CREAT | O_EXCL, &permissions.attributes);
    }
    REQUIRE(w->fd >= 0, syserr("write %s", path));
    memcpy(w->temporary, name, strlen(name) + 1);
    return ERR_OK;
}

enum err file_writer_open(struct file_writer *w, const char *path, mode_t mode, unsigned options)
{
    return start(w, path, mode, options, 0);
}

/* NTFS commits a file's name together with its content. */
enum err file_sync(int fd, const char *path)
{
    const HANDLE file = windows_handle_of(fd);
    const DWORD type = GetFileType(file);
    REQUIRE(type == FILE_TYPE_CHAR || type == FILE_TYPE_PIPE ||
                windows_check(FlushFileBuffers(file)),
            syserr("sync %s", path));
    return ERR_OK;
}

/* NTFS flushes the name of a file together with its contents. */
enum err file_sync_name(const char *path)
{
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    REQUIRE(fd >= 0, syserr("open %s", path));
    const enum err e = file_sync(fd, path);
    (void)close(fd);
    return e;
}

enum err file_writer_flush(const struct file_writer *w)
{
    if ((w->options & FILE_NO_SYNC) != 0) {
        return ERR_OK;
    }
    return file_sync(w->fd, w->path);
}

/* MoveFileExW also denies access if the target is a directory or is open. Returns the errno. */
static int cause_of_denial(const wchar_t *target)
{
    const DWORD kind = GetFileAttributesW(target);
    if (kind != INVALID_FILE_ATTRIBUTES && (kind & FILE_ATTRIBUTE_DIRECTORY) != 0) {
        return EISDIR;
    }
    HANDLE_SCOPED file =
        CreateFileW(target, DELETE, 0, NULL, OPEN_EXISTING, FILE_FLAG_OPEN_REPARSE_POINT, NULL);
    if (file == INVALID_HANDLE_VALUE && GetLastError() == ERROR_SHARING_VIOLATION) {
        return EBUSY;
    }
    return EACCES;
}

/* Windows does not replace a file while a reader or a virus scanner has it open. A cache is not
 * worth waiting for. */
static bool give_name(const struct file_writer *w)
{
    wchar_t from[PATH_MAX], to[PATH_MAX];
    DWORD how = (w->options & FILE_EXCLUSIVE) != 0 ? 0 : MOVEFILE_REPLACE_EXISTING;
    unsigned limit_ms = WINDOWS_RENAME_STEP_MS;
    if ((w->options & FILE_NO_SYNC) == 0) {
        how |= MOVEFILE_WRITE_THROUGH;
        limit_ms = WINDOWS_RENAME_MS;
    }
    if (!windows_path(w->temporary, from) || !windows_path(w->path, to)) {
        return false;
    }
    for (unsigned ms = 0; !windows_check(MoveFileExW(from, to, how));
         ms += WINDOWS_RENAME_STEP_MS) {
        /* The inquiry briefly locks out readers, so a cache does without it. */
        if (ms >= WINDOWS_RENAME_MS && errno == EACCES) {
            errno = cause_of_denial(to);
        }
        if (ms >= limit_ms || (errno != EACCES && errno != EBUSY)) {
            return false;
        }
        Sleep(WINDOWS_RENAME_STEP_MS);
    }
    return true;
}

enum err file_writer_commit(struct file_writer *w)
{
    TRY(file_writer_flush(w));
    const bool closed = close(w->fd) == 0;
    w->fd = -1;
    REQUIRE(closed && give_name(w), syserr("write %s", w->path));
    w->temporary[0] = '\0';
    return ERR_OK;
}

void file_writer_drop(struct file_writer *w)
{
    const int saved_errno = errno;
    file_close(&w->fd);
    if (w->temporary[0] != '\0') {
        (void)unlink(w->temporary);
    }
    w->fd = -1;
    w->temporary[0] = '\0';
    errno = saved_errno;
}

enum err file_save(const char *path, struct bytes data, mode_t mode, unsigned options)
{
    FILE_WRITER_SCOPED w = { .fd = -1 };
    TRY(file_writer_open(&w, path, mode, options));
    REQUIRE(file_write(w.fd, data) == ERR_OK, syserr("write %s", path));
    return file_writer_commit(&w);
}

enum err owned_file_save(const char *path, struct bytes data, mode_t mode, unsigned options)
{
    FILE_WRITER_SCOPED w = { .fd = -1 };
    unsigned grants = WINDOWS_DIRECTORY_OWNER;
    if ((options & OWNED_KEEP_READERS) != 0) {
        grants |= WINDOWS_OLD_READERS;
    }
    const unsigned how = (options & OWNED_NO_SYNC) != 0 ? FILE_NO_SYNC : 0;
    TRY(start(&w, path, mode, how, grants));
    REQUIRE(file_write(w.fd, data) == ERR_OK, syserr("write %s", path));
    if ((options & OWNED_TRIAL) != 0) {
        return file_writer_flush(&w);
    }
    return file_writer_commit(&w);
}

int owned_file_access(const char *path)
{
    char directory[PATH_MAX];
    windows_directory(path, directory);
    if (access(directory, W_OK) == 0) {
        return 0;
    }
    return errno;
}

enum err file_make_directory(const char *path, mode_t mode, bool *created)
{
    struct windows_permissions permissions;
    wchar_t wide[PATH_MAX];
    const bool exists = access(path, F_OK) == 0; /* creating a drive's root fails with EACCES */
    const bool is_new = !exists && windows_path(path, wide) &&
                        windows_permissions_init(&permissions, path, mode, WINDOWS_INHERITABLE) &&
                        windows_check(CreateDirectoryW(wide, &permissions.attributes));
    if (created != NULL) {
        *created = is_new;
    }
    REQUIRE(exists || is_new || errno == EEXIST, syserr("create %s", path));
    return ERR_OK;
}
