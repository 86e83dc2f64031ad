/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes small files in one operation. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/parse.h"
#include "client/cli/internal.h"

enum err cli_file_read(struct cli *s, const char *path, size_t limit, struct buf *out)
{
    struct failure f = { "" };
    return cli_report(s, input_read_file(&f, path, limit, out), &f);
}

enum err cli_file_text(struct cli *s, const char *path, size_t limit, struct buf *out)
{
    struct failure f = { "" };
    return cli_report(s, input_read_text(&f, path, limit, out), &f);
}

_Static_assert(CLI_PATH == PATH_MAX, "internal.h");

/* -- resolving an output path -- */

#define MAX_SYMLINKS 40u /* the kernel's limit */

/* Returns true if `at` is the file behind standard output. Character devices are excluded, because
 * they can safely be reopened by name. */
static bool is_output(const struct cli *s, const struct stat *at)
{
    struct stat out;
    return !S_ISCHR(at->st_mode) && fstat(fileno(s->out), &out) == 0 && out.st_dev == at->st_dev &&
           out.st_ino == at->st_ino;
}

/* Returns N if the path resolves to this process's descriptor N, as /dev/stderr and /dev/fd/N do,
 * and otherwise -1. */
static int descriptor_of(const char *path)
{
    char own[CLI_PATH], directory[CLI_PATH], at[CLI_PATH], next[CLI_PATH];
    (void)snprintf(at, sizeof(at), "%s", path);
    for (unsigned links = 0; links < MAX_SYMLINKS && realpath("/proc/self/fd", own) != NULL;
         links++) {
        char *name = strrchr(at, '/');
        name = name == NULL ? at : name + 1;
        const int size = (int)(name - at);
        (void)snprintf(next, sizeof(next), "%.*s", size, at);
        if (realpath(size == 0 ? "." : next, directory) == NULL) {
            return -1;
        }
        if (strcmp(directory, own) == 0) {
            if (name[0] != '\0' && name[strspn(name, "0123456789")] == '\0') {
                return (int)decimal_prefix(name, NULL);
            }
            return -1;
        }
        const ssize_t n = readlink(at, next, sizeof(next) - 1);
        if (n <= 0 || (next[0] != '/' && (size_t)size + (size_t)n >= sizeof(at))) {
            return -1;
        }
        next[n] = '\0';
        memcpy(next[0] == '/' ? at : name, next, (size_t)n + 1);
    }
    return -1;
}

/* Opens a target that is written directly. An open descriptor is duplicated instead of reopened,
 * which preserves its offset and append mode. */
static int open_into(struct cli *s, const char *path, const struct stat *at)
{
    const int named = descriptor_of(path);
    if (!is_output(s, at)) {
        if (named >= 0) {
            return fcntl(named, F_DUPFD_CLOEXEC, 0);
        }
        return open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY);
    }
    (void)fflush(s->out);
    const int fd = fcntl(fileno(s->out), F_DUPFD_CLOEXEC, 0);
    s->out = s->err; /* messages must not mix with the data */
    return fd;
}

/* Never replace a device with a regular file: that would affect every process on the machine. */
enum err cli_file_target(struct cli *s, const char *path, char target[CLI_PATH], int *into)
{
    struct stat at;
    bool good = false;
    *into = -1;
    if (strlen(path) >= CLI_PATH) {
        return cli_error(s, ERR_USAGE, "the path is too long: %.200s", path);
    }
    memcpy(target, path, strlen(path) + 1);
    if (lstat(path, &at) != 0 || S_ISREG(at.st_mode)) {
        return ERR_OK;
    }
    if (stat(path, &at) != 0 &&
        errno == ENOENT) { /* create a dangling link's target, as a shell's > does */
        FD_SCOPED fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    }
    if (stat(path, &at) == 0 && S_ISREG(at.st_mode) && !is_output(s, &at) &&
        descriptor_of(path) < 0) {
        good = realpath(path, target) != NULL;
    } else if (stat(path, &at) == 0) {
        *into = open_into(s, path, &at);
        good = *into >= 0;
    }
    REQUIRE(good, cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    return ERR_OK;
}

/* -- writing -------------------------------------------------------------------------------- */

static enum err replace_file(struct cli *s, const char *path, struct bytes content, unsigned mode)
{
    char target[CLI_PATH];
    FD_SCOPED into = -1;
    TRY(cli_file_target(s, path, target, &into));
    enum err e;
    if (into >= 0) {
        e = file_write(into, content);
    } else {
        e = file_save(target, content, mode, FILE_UNNAMED);
    }
    REQUIRE(e == ERR_OK, cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    return e;
}

enum err cli_file_write(
    struct cli *s, const char *path, struct bytes content, unsigned mode, bool replace)
{
    if (replace) {
        return replace_file(s, path, content, mode);
    }
    if (strlen(path) >= PATH_MAX) {
        return cli_error(s, ERR_USAGE, "the path is too long: %.200s", path);
    }
    if (file_save(path, content, mode, FILE_EXCLUSIVE | FILE_UNNAMED) == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(s, errno == EEXIST ? ERR_EXISTS : ERR_IO, "%s: %s", path, strerror(errno));
}

enum err cli_file_directory(struct cli *s, const char *path)
{
    if (file_make_directory(path, 0700, NULL) != ERR_OK) {
        return cli_error(s, ERR_IO, "%s: %s", path, strerror(errno));
    }
    return ERR_OK;
}
