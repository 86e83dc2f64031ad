/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of paths at which something would not survive what it is kept for. A trial uses such paths
 * on purpose, so none is refused. */
#include <sys/stat.h>

#include "base/location.h"
#include "base/mtk_claim.h"
#include "client/cli/command/machine.h"
#include "client/cli/setup/setup.h"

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
        (void)fprintf(x->s->err,
                      "ringkeep: warning: %s %s is %s. Check the path, and that its medium is "
                      "mounted; %s\n",
                      what, path, location_text(found), advice);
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
        (void)fprintf(x->s->err,
                      "ringkeep: warning: %s already holds the MTK of %s, so both members depend "
                      "on this one file; give each member a file of its own\n",
                      x->mtk, who);
    } else if (!setup_core_has_state(x)) {
        (void)fprintf(x->s->err,
                      "ringkeep: warning: %s already holds an MTK, which this member adopts; if "
                      "another member uses it, give each member a file of its own\n",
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
    warn(x, "the secrets file", o->secrets_out, LOCATION_MEMORY, "move it to a safe place");
    warn(x, "the cluster secret's file", o->domain_out, LOCATION_MEMORY, "move it to a safe place");
    if (x->guided) {
        warn(x, "the kit", o->kit, LOCATION_SYSTEM,
             "move it off this machine, since no backup can be restored without it");
        warn(x, "the shares' directory", x->shares, LOCATION_SYSTEM,
             "give the shares to their holders, since no backup opens without them");
    }
}
