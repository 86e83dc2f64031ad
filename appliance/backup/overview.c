/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up the notes that the members have committed about backups (announce.c). Any thread. */
#include "appliance/backup/overview.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "appliance/limits.h"
#include "command.pb-c.h"
#include "keyring/store/backups.h"
#include "keyring/store/query.h"

#define HOUR_S 3600u

struct survey {
    struct backups_overview *out;
    uint64_t now_s;
    uint64_t shortest_h; /* the shortest interval of any member */
};

/* A date in the future counts as none, so that it cannot hide that backups have stopped. */
static uint64_t plausible(const struct survey *v, uint64_t at_s)
{
    return at_s <= v->now_s + LIMIT_BACKUP_SKEW_S ? at_s : 0;
}

static void add_name(char names[BACKUPS_NAMES], const char *name)
{
    const size_t used = strlen(names);
    (void)snprintf(names + used, (size_t)BACKUPS_NAMES - used, "%s%s", used > 0 ? ", " : "", name);
}

static enum err add_member(void *arg, struct bytes key, const Ringkeep__MemberRow *row)
{
    struct survey *v = arg;
    struct backups_overview *o = v->out;
    const Ringkeep__MemberBackups *own = backups_of_member(row);
    const uint64_t every_h = own->every_h != 0 ? own->every_h : o->every_h;
    (void)key;
    if (own->every_h != 0) {
        add_name(o->with_own, row->name);
    }
    if (every_h != 0) {
        o->scheduled++;
        add_name(o->takers, row->name);
        v->shortest_h = MIN(v->shortest_h, every_h);
    }
    if (plausible(v, own->newest_s) > o->newest_s) {
        o->newest_s = own->newest_s;
        o->holders[0] = '\0';
    }
    if (own->newest_s != 0 && own->newest_s == o->newest_s) {
        add_name(o->holders, row->name);
    }
    return ERR_OK;
}

static const char *why_stopped(const struct survey *v, const Ringkeep__BackupsRow *backups)
{
    if (v->out->scheduled == 0 && backups->expected) {
        return "backups have stopped, because their schedule ended with the member that had it; "
               "set one for the cluster: ringkeep backup schedule 24 14 --all-members";
    }
    if (v->out->scheduled == 0) {
        return NULL;
    }
    const uint64_t due_s =
        MAX(v->out->newest_s + v->shortest_h * HOUR_S, plausible(v, backups->since_s));
    if (v->now_s >= due_s + LIMIT_BACKUP_LATE_S) {
        return "backups have stopped: no member has made the one that is due; for the cause, run "
               "on a member with a schedule: ringkeep status --check";
    }
    return NULL;
}

static enum backups_drill drill_state(const Ringkeep__BackupsRow *backups)
{
    if (!backups->drill->succeeded) {
        return DRILL_FAILED;
    }
    if (backups->drill->secrets_version == BACKUPS_KIT_FAILED) {
        return DRILL_KIT_FAILED;
    }
    if (backups->drill->secrets_version != backups->secrets_version) {
        return DRILL_OUTDATED;
    }
    return backups->drill->kit ? DRILL_PROVED_KIT : DRILL_WITHOUT_KIT;
}

void backups_overview(const struct appliance *a, struct backups_overview *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct survey v = { .out = out, .now_s = clock_wall_s(a->clock), .shortest_h = UINT32_MAX };
    *out = (struct backups_overview){ .known = false };
    if (store_view_open(a->store, &view) != ERR_OK || query_cluster(view, &row) != ERR_OK) {
        return;
    }
    const Ringkeep__BackupsRow *backups = backups_of(row);
    out->every_h = backups_interval_h(backups);
    out->keep = backups->schedule != NULL ? backups->schedule->keep : 0;
    out->newest_s = backups->gone ? 0 : plausible(&v, backups->newest_s);
    out->known = query_each_member(view, bytes_of(NULL, 0), add_member, &v) == ERR_OK;
    out->stopped = why_stopped(&v, backups);
    out->key_unproved = backups->replacing_key > backups->proved_key;
    if (backups->drill != NULL) {
        out->drill = drill_state(backups);
        out->drill_s = backups->drill->at_s;
        out->drill_opened = backups->drill->opened;
        out->drill_objects = backups->drill->objects;
    }
}

void backups_merge_drill(const struct backups_overview *o, struct backups_known *known)
{
    if (o->drill != DRILL_NONE) {
        known->drill_s = o->drill_s;
        known->drill_succeeded = o->drill != DRILL_FAILED;
        known->drill_opened = o->drill_opened;
        known->drill_objects = o->drill_objects;
    }
}
