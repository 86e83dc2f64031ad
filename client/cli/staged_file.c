/* SPDX-License-Identifier: Apache-2.0 */
/* Writes into an unnamed file where the file system has them, so that even a killed process leaves
 * no partial output. */
#include "client/cli/staged_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/random.h"

static enum err fail(struct cli *s, const struct staged_file *f)
{
    return cli_error(s, ERR_IO, "%s: %s", f->path, strerror(errno));
}

/* Includes the final slash. */
static int directory_size(const struct staged_file *f)
{
    const char *slash = strrchr(f->target, '/');
    return slash == NULL ? 0 : (int)(slash - f->target) + 1;
}

static const char *name_temporary(struct staged_file *f)
{
    uint8_t unique[8];
    char hex[2 * sizeof unique + 1], name[sizeof f->temporary];
    random_fill(random_system(), unique, sizeof unique);
    (void)hex_from(bytes_of(unique, sizeof unique), hex);
    (void)snprintf(name, sizeof name, "%.*s.ringkeep-%s", directory_size(f), f->target, hex);
    return memcpy(f->temporary, name, strlen(name) + 1);
}

enum err staged_open(struct cli *s, const char *path, struct staged_file *f)
{
    char directory[CLI_PATH + 2];
    f->direct = path == NULL || strcmp(path, "-") == 0;
    f->path = f->direct ? "standard output" : path;
    if (f->direct) {
        f->fd = fcntl(fileno(s->out), F_DUPFD_CLOEXEC, 0);
        s->out = s->err; /* messages must not mix with the data */
        return f->fd >= 0 ? ERR_OK : fail(s, f);
    }
    TRY(cli_file_target(s, path, f->target, &f->fd));
    f->direct = f->fd >= 0;
    (void)snprintf(directory, sizeof directory, "%.*s.", directory_size(f), f->target);
    if (f->fd < 0 && access("/proc/self/fd", X_OK) == 0) {
        f->fd = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    }
    if (f->fd < 0) {
        f->fd = open(name_temporary(f), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    }
    return f->fd >= 0 ? ERR_OK : fail(s, f);
}

enum err staged_write(struct cli *s, const struct staged_file *f, struct bytes data)
{
    return file_write(f->fd, data) == ERR_OK ? ERR_OK : fail(s, f);
}

enum err staged_commit(struct cli *s, struct staged_file *f)
{
    char self[32];
    if (f->direct) {
        return ERR_OK;
    }
    (void)snprintf(self, sizeof self, "/proc/self/fd/%d", f->fd);
    if ((fsync(f->fd) != 0 && errno != EINVAL) ||
        (f->temporary[0] == '\0' &&
         linkat(AT_FDCWD, self, AT_FDCWD, name_temporary(f), AT_SYMLINK_FOLLOW) != 0) ||
        rename(f->temporary, f->target) != 0) {
        return fail(s, f);
    }
    f->temporary[0] = '\0';
    (void)!file_sync_name(f->target); /* impossible in a directory that cannot be read */
    return ERR_OK;
}

void staged_drop(struct staged_file *f)
{
    file_close(&f->fd);
    if (f->temporary[0] != '\0') {
        (void)unlink(f->temporary);
    }
}
