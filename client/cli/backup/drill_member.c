/* SPDX-License-Identifier: Apache-2.0 */
/* The temporary member of a restore drill: a private core and store in a new directory, on
 * local-only ports. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "base/syserr.h"
#include "client/cli/backup/backup.h"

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
