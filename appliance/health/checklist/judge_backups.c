/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of the cluster's backups. */
#include <string.h>

#include "appliance/backup/overview.h"
#include "appliance/health/checklist/internal.h"

#include <command.pb-c.h>

static bool read_overview(const struct evidence *e, struct verdict *v, struct backups_overview *o)
{
    backups_overview(e->a, o);
    v->incomplete = !o->known;
    return o->known;
}

void judge_recovery_key(const struct evidence *e, struct verdict *v)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    v->incomplete = query_cluster(e->view, &row) != ERR_OK;
    v->found = !v->incomplete && !row->has_recovery;
    judge_examined(e, v);
    if (!judge_any_passes(e, v->id)) {
        judge_remarks(e, v);
    }
}

void judge_schedule(const struct evidence *e, struct verdict *v)
{
    struct backups_overview o;
    if (!read_overview(e, v, &o)) {
        return;
    }
    v->found = o.scheduled == 0;
    judge_examined(e, v);
    judge_remarks(e, v);
}

void judge_backup(const struct evidence *e, struct verdict *v)
{
    struct backups_overview o;
    for (unsigned i = 0; i < e->count; i++) {
        if (e->facts[i] != NULL) {
            verdict_location(v, &e->member[i], "the backup directory",
                             e->facts[i]->backup_location);
        }
    }
    if (v->found) {
        verdict_examined(v, "looked at where each backup directory is");
        verdict_problem(v, " (mount a disk there and restart the member, or first remove that path "
                           "from ringkeepd.conf)");
        verdict_fix(v, "ringkeep setup --backup-dir DIRECTORY");
        return;
    }
    if (!read_overview(e, v, &o)) {
        return;
    }
    v->found = o.newest_s == 0;
    if (o.stopped != NULL) {
        verdict_problem(v, "%.*s", (int)strcspn(o.stopped, ";"), o.stopped);
    }
    if (o.stopped != NULL && o.scheduled == 0) {
        verdict_fix(v, "%s", check_at(CHECK_BACKUP_SCHEDULE)->fix);
    }
    judge_examined(e, v);
    judge_remarks(e, v);
}

void judge_drill(const struct evidence *e, struct verdict *v)
{
    struct backups_overview o;
    if (!read_overview(e, v, &o)) {
        return;
    }
    switch (o.drill) {
        case DRILL_NONE: v->found = true; break;
        case DRILL_FAILED: verdict_problem(v, "the last restore drill failed"); break;
        case DRILL_KIT_FAILED: verdict_problem(v, "the recovery kit failed its last drill"); break;
        case DRILL_OUTDATED:
            verdict_problem(v, "a password, a keyring or the recovery key is new: update the "
                               "recovery kit, and test it with a new backup");
            break;
        case DRILL_WITHOUT_KIT:
            verdict_problem(
                v, "the last drill ran without the recovery kit, or with an incomplete one");
            break;
        case DRILL_PROVED_KIT:
            if (o.key_unproved) {
                verdict_problem(v, "no drill has proved the shares of the new recovery key");
            }
            break;
    }
}
