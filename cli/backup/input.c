/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the backup that a command names: a file, a pipe, standard input, or a backup in the
 * member's directory. It is read twice, to check it and to send it, so all but a regular file is
 * copied to an unnamed temporary file. A backup is encrypted; the copy holds no secret. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

#include <admin.pb-c.h>

#include "base/disk_space.h"
#include "cli/backup/backup.h"
#include "client/base/limits.h"

#define ENDING ".rkbackup"

static const char *temporary_directory(const struct cli *s)
{
    const char *named;
    if (s->options.dir != NULL) {
        named = s->options.dir;
    } else {
        named = secure_getenv("TMPDIR");
    }
    if (named != NULL && named[0] != '\0') {
        return named;
    }
    return "/tmp";
}

static enum err cannot_copy(struct cli *s, const struct backup_input *in, int why)
{
    return cli_error(s, ERR_IO,
                     "cannot make a temporary copy of %s in %s: %s; set TMPDIR to "
                     "another directory",
                     in->name, temporary_directory(s), strerror(why));
}

static enum err open_temporary(struct cli *s, struct backup_input *in)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/ringkeep-backup.XXXXXX", temporary_directory(s));
    in->fd = mkostemp(path, O_CLOEXEC);
    if (in->fd >= 0 && unlink(path) == 0) {
        return ERR_OK;
    }
    return cannot_copy(s, in, errno);
}

/* Checks the free disk space, so that an endless stream cannot fill a disk that a member may be
 * using. */
static bool has_space(int fd)
{
    struct disk_space disk;
    return !disk_space_of_fd(fd, &disk) || disk.total == 0 ||
           disk.available > LIMIT_BACKUP_COPY_FLOOR || disk.available > disk.total / 10;
}

/* Copies a stream to a temporary file. Stops early if it lacks a backup header; the later check of
 * the copy reports that. */
static enum err copy_stream(struct cli *s, int from, struct backup_input *in)
{
    static uint8_t chunk[LIMIT_BACKUP_READ];
    struct backup_head head;
    size_t got = sizeof(chunk);
    TRY(open_temporary(s, in));
    for (bool first = true; got == sizeof(chunk); first = false) {
        if (file_read(from, chunk, sizeof(chunk), &got) != ERR_OK) {
            return cli_error(s, ERR_USAGE, "%s: %s", in->name, strerror(errno));
        }
        if (!has_space(in->fd)) {
            return cannot_copy(s, in, ENOSPC);
        }
        if (file_write(in->fd, bytes_of(chunk, got)) != ERR_OK) {
            return cannot_copy(s, in, errno);
        }
        if (first && backup_head_parse(bytes_of(chunk, got), &head) != ERR_OK) {
            break;
        }
    }
    return ERR_OK;
}

static bool may_be_listed(const char *name)
{
    const size_t size = strlen(name), ending = strlen(ENDING);
    return strchr(name, '/') == NULL && size > ending && strcmp(name + size - ending, ENDING) == 0;
}

static enum err copy_from_member(struct cli *s, struct backup_input *in)
{
    REPLY_SCOPED r = { 0 };
    struct admin_relay listener;
    struct cli_request l;
    struct admin_link link = cli_link(s);
    TRY(cli_request_begin(s, &l, "backup read"));
    cli_request_text(&l, "backup", in->name);
    cli_request_text(&l, "offset", "0");
    if (admin_link_open(&link, &listener) != ERR_OK) {
        return cli_error(s, ERR_USAGE,
                         "%s: %s, and no member is reachable to look for a backup of this name",
                         in->name, strerror(ENOENT));
    }
    enum err e = admin_link_ask_at(&link, listener.fd, &l.m, &r);
    if (e == ERR_NOTFOUND) {
        e = cli_error(s, ERR_USAGE,
                      "%s: %s, and the member has no backup of this name: see ringkeep backup list",
                      in->name, strerror(ENOENT));
    } else if (e != ERR_OK) {
        e = cli_report(s, e, &link.failure);
    } else {
        e = open_temporary(s, in);
        if (e == ERR_OK) {
            e = backup_fetch(s, listener.fd, in->name, in->fd);
        }
    }
    admin_relay_close(&listener);
    return e;
}

static enum err open_standard_input(struct cli *s, struct backup_input *in)
{
    bool taken = isatty(STDIN_FILENO) == 1;
    for (size_t i = 0; i < s->options.share_count; i++) {
        taken = taken || strcmp(s->options.share[i], "-") == 0;
    }
    if (taken) {
        return cli_error(s, ERR_USAGE,
                         "cannot read the backup from standard input, which is a "
                         "terminal or carries a share: name the backup's file");
    }
    in->name = "standard input";
    return copy_stream(s, STDIN_FILENO, in);
}

enum err backup_input_open(struct cli *s, const char *name, struct backup_input *in)
{
    struct stat st;
    *in = (struct backup_input){ .name = name, .fd = -1 };
    if (strcmp(name, "-") == 0) {
        return open_standard_input(s, in);
    }
    in->fd = open(name, O_RDONLY | O_CLOEXEC);
    if (in->fd < 0 && errno == ENOENT && may_be_listed(name)) {
        return copy_from_member(s, in);
    }
    if (in->fd < 0 || fstat(in->fd, &st) != 0) {
        return cli_error(s, ERR_USAGE, "%s: %s", name, strerror(errno));
    }
    if (S_ISREG(st.st_mode)) {
        return ERR_OK;
    }
    FD_SCOPED stream = in->fd;
    in->fd = -1;
    return copy_stream(s, stream, in);
}

void backup_input_close(struct backup_input *in)
{
    file_close(&in->fd);
    in->fd = -1;
}
