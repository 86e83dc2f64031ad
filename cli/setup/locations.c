/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses paths at which something would be lost before the member's data, and warns of those that
 * share a disk with what they should outlast. */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/location.h"
#include "host/mtk_claim.h"
#include "cli/member/machine.h"
#include "cli/setup/setup.h"

static enum err check(const struct setup *x, const char *option, const char *path)
{
    char data[CLI_PATH];
    if (path == NULL || path[0] == '\0') {
        return ERR_OK;
    }
    const char *risk = location_text(location_risk(path, machine_path(x->s, ".", data)));
    REQUIRE(risk == NULL,
            cli_error(x->s, ERR_REFUSED, "setup: %s %s is %s; %s. Nothing was changed", option,
                      path, risk, LOCATION_ADVICE));
    return ERR_OK;
}

/* Whether the member starts with this MTK file already. */
static bool keeps_mtk(const struct setup *x)
{
    BUF_SCOPED text = { 0 };
    char setting[PATH_MAX + 16];
    if (x->s->options.dir != NULL) {
        return true; /* setup stores no path for it, and its operator's command starts it */
    }
    (void)snprintf(setting, sizeof setting, "--mtk %s\"", x->mtk);
    FD_SCOPED fd = open(SETUP_MTK_DROP_IN, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    return fd >= 0 && buf_read(&text, fd, SETUP_FILE_MAX) == ERR_OK && text.size > 0 &&
           memmem(text.data, text.size, setting, strlen(setting)) != NULL;
}

static bool keeps_backup_directory(const struct setup *x, const char *path)
{
    char present[PATH_MAX];
    return path != NULL && setup_config_peek(x, "backup", "folder", present) &&
           strcmp(present, path) == 0;
}

/* A member of a cluster keeps the paths that it has, because a refusal would not make them safer.
 * `status` and the checklist report those. */
enum err setup_locations_check(const struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (x->is_new || !keeps_mtk(x)) {
        TRY(check(x, "--mtk", x->mtk));
    }
    if (x->is_new || !keeps_backup_directory(x, o->backup_dir)) {
        TRY(check(x, "--backup-dir", o->backup_dir));
    }
    if (x->guided) {
        TRY(check(x, "--kit", o->kit));
        TRY(check(x, "--shares", x->shares));
    }
    TRY(check(x, "--secrets-out", o->secrets_out));
    return check(x, "--domain-out", o->domain_out);
}

static void warn(const struct setup *x,
                 const char *what,
                 const char *path,
                 enum location mildest, /* of the verdicts that matter */
                 const char *advice)
{
    char data[CLI_PATH];
    if (path == NULL || path[0] == '\0') {
        return;
    }
    const enum location found = location_judge(path, machine_path(x->s, ".", data));
    if (found >= mildest) {
        cli_warning(x->s, "%s %s is %s. Check the path, and that its medium is mounted; %s", what,
                    path, location_text(found), advice);
    }
}

static void warn_of_used_mtk(const struct setup *x)
{
    char data[CLI_PATH], who[MTK_CLAIM_TEXT];
    struct stat st;
    if (stat(x->mtk, &st) != 0 || st.st_size == 0) {
        return;
    }
    if (mtk_claim_of_other(x->mtk, machine_path(x->s, ".", data), who)) {
        cli_warning(x->s,
                    "%s already holds the MTK of %s, so both members depend on this one file; give "
                    "each member a file of its own",
                    x->mtk, who);
    } else if (!setup_core_has_state(x)) {
        cli_warning(x->s,
                    "%s already holds an MTK, which this member adopts; if another member uses it, "
                    "give each member a file of its own",
                    x->mtk);
    }
}

void setup_locations_warn(const struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    warn(x, "the MTK's file", x->mtk, LOCATION_WITH_DATA,
         "to move the file, stop the member, and then run 'ringkeep setup --mtk FILE'");
    warn_of_used_mtk(x);
    warn(x, "the backup directory", o->backup_dir, LOCATION_WITH_DATA, "copy the backups off site");
    if (x->guided) {
        warn(x, "the kit", o->kit, LOCATION_SYSTEM,
             "move it off this machine, since no backup can be restored without it");
        warn(x, "the shares' directory", x->shares, LOCATION_SYSTEM,
             "give the shares to their holders, since no backup opens without them");
    }
}
