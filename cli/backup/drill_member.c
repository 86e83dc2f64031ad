/* SPDX-License-Identifier: Apache-2.0 */
/* The temporary member of a restore drill: a private core and store in a new directory, on
 * local-only ports. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "base/file.h"
#include "base/syserr.h"
#include "cli/backup/drill.h"

#define LOG_TAIL (1u << 20) /* bytes that are kept of each log */

static enum err make_directory(struct cli *s, struct drill *d)
{
    const char *where = s->options.dir != NULL ? s->options.dir : "/tmp";
    (void)snprintf(d->dir, sizeof(d->dir), "%s/ringkeep-drill.XXXXXX", where);
    if (mkdtemp(d->dir) == NULL) {
        const int why = errno;
        d->dir[0] = '\0';
        return cli_error(s, ERR_USAGE, "cannot create a directory for the drill in %s: %s", where,
                         strerror(why));
    }
    (void)snprintf(d->socket, sizeof(d->socket), "%s/ctl/admin.sock", d->dir);
    return ERR_OK;
}

enum err drill_begin(struct cli *s, struct drill *d)
{
    char launcher[PATH_MAX + 64] = "", programs[sizeof launcher], path[PATH_MAX + 32];
    uint16_t port[3] = { 0 };
    const char *const argv[] = { launcher, "--dir",     d->dir, "--bin",
                                 programs, "--workers", "1",    NULL };
    const struct scratch_program member[SCRATCH_PROGRAMS] = { { argv, path } };
    *d = (struct drill){ .dir = "" };
    TRY(make_directory(s, d));
    /* drill_start reports a missing launcher. */
    const bool found =
        program_find_sibling("ringkeep-run", "../libexec/ringkeep", launcher, sizeof launcher);
    (void)snprintf(programs, sizeof programs, "%.*s",
                   found ? (int)(strrchr(launcher, '/') - launcher) : 0, launcher);
    (void)snprintf(path, sizeof path, "%s/start.log", d->dir);
    TRY(scratch_begin(s, &d->scratch, d->dir, member));
    (void)snprintf(path, sizeof path, "%s/ringkeepd.conf", d->dir);
    enum err e;
    if (chmod(d->dir, 0711) != 0) {
        e = syserr("chmod %s", d->dir);
    } else {
        e = scratch_member(s, &d->scratch, path, DRILL_MEMBER, port);
    }
    if (e != ERR_OK) {
        drill_end(d);
    }
    return e;
}

static enum err append_log(const struct drill *d, const char *name, struct buf *out)
{
    BUF_SCOPED tail = { 0 };
    char path[PATH_MAX + 32], title[64];
    (void)snprintf(path, sizeof path, "%s/%s", d->dir, name);
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return ERR_OK; /* that program never started */
    }
    (void)lseek(fd, -(off_t)LOG_TAIL, SEEK_END); /* fails if the log is shorter */
    TRY(buf_read(&tail, fd, (size_t)2 * LOG_TAIL));
    (void)snprintf(title, sizeof title, "==> %s <==\n", name);
    TRY(buf_append(out, bytes_of_text(title), SIZE_MAX));
    return buf_append(out, buf_bytes(&tail), SIZE_MAX);
}

static enum err save_logs(const struct drill *d, const char *path)
{
    static const char *const names[] = { "start.log", "log/run.log", "log/keeper.log",
                                         "log/worker-0.log", "log/ringkeepd.log" };
    BUF_SCOPED text = { 0 };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        TRY(append_log(d, names[i], &text));
    }
    return file_save(path, buf_bytes(&text), 0600, FILE_EXCLUSIVE | FILE_UNNAMED);
}

void drill_keep_log(struct cli *s, const struct drill *d)
{
    char path[PATH_MAX + 8];
    (void)snprintf(path, sizeof path, "%s.log", d->dir);
    const enum err e = save_logs(d, path);
    cli_remark(s, "the temporary member's log is %s %s",
               e == ERR_OK ? "kept in" : "lost:", e == ERR_OK ? path : syserr_text(e));
}

void drill_end(struct drill *d)
{
    scratch_end(&d->scratch);
}

enum err drill_start(struct cli *s, struct drill *d)
{
    scratch_start_next(&d->scratch);
    if (scratch_await_socket(&d->scratch, d->socket)) {
        return ERR_OK;
    }
    return cli_error(
        s, ERR_REFUSED,
        "the temporary member for the drill did not start: run this as root on a member's machine");
}
