/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps this member and the cluster informed of each other's backups: adopts the cluster's
 * schedule, and commits what the other members cannot see here. A note is repeated until the store
 * shows it. Loop thread. */
#include "appliance/backup/internal.h"

#include <sys/param.h>

#include "appliance/state/host.h"
#include "command.pb-c.h"
#include "keyring/store/backups.h"
#include "keyring/store/query.h"
#include "proto/version.h"

static bool seen_here(const struct backups *b)
{
    return b != NULL && (b->made || b->known.last_s != 0 || b->known.future_dated);
}

bool backups_exist(const struct backups *b, const struct Ringkeep__ClusterRow *cluster)
{
    if (backups_of(cluster)->gone) {
        return b != NULL && (b->downloaded || b->known.last_s != 0 || b->known.future_dated);
    }
    return cluster->backed_up || cluster->has_successors ||
           seen_here(b); /* has_successors: it came from a restore */
}

static void on_announced(void *arg, enum err e, const struct outcome *outcome)
{
    (void)arg, (void)e, (void)outcome; /* the next round reads the result from the store */
}

static void propose(struct backups *b, unsigned field, const void *message)
{
    b->schedule.announce_at_ms = clock_boot_ms(b->a->clock) + LIMIT_BACKUP_ANNOUNCE_MS;
    task_extend(&b->task, LIMIT_REQUEST_MS);
    (void)!task_send(&b->task, NULL, field, message, on_announced, NULL);
}

Ringkeep__BackupDrill backup_drill_note(const struct backups_known *known)
{
    Ringkeep__BackupDrill drill = RINGKEEP__BACKUP_DRILL__INIT;
    drill.at_s = known->drill_s;
    drill.succeeded = known->drill_succeeded;
    drill.opened = known->drill_opened;
    drill.objects = known->drill_objects;
    drill.secrets_version = BACKUPS_KIT_UNTRIED;
    return drill;
}

static bool same_facts(const Ringkeep__MemberBackups *a, const Ringkeep__MemberBackups *b)
{
    return a->every_h == b->every_h && a->newest_s == b->newest_s && a->unseals == b->unseals &&
           backups_same_setting(a->setting, b->setting);
}

static void announce_member(struct backups *b,
                            const Ringkeep__BackupsRow *backups,
                            const Ringkeep__MemberRow *self,
                            Ringkeep__BackupSetting *setting)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__MemberBackups own = RINGKEEP__MEMBER_BACKUPS__INIT;
    Ringkeep__BackupDrill drill = backup_drill_note(&b->known);
    if (b->made_s > clock_wall_s(b->a->clock) + LIMIT_BACKUP_SKEW_S) {
        b->made_s = 0; /* the clock was ahead */
    }
    own.every_h = (uint32_t)backups_own_every_h(b->a, b);
    own.newest_s = b->known.last_s;
    own.unseals = host_unseals(b->a);
    if (b->schedule.shared) {
        own.setting = setting;
        note.has_downloaded = note.downloaded = b->downloaded && !backups->downloaded;
    }
    note.member = &own;
    note.has_member_id = 1;
    note.member_id = self->member_id;
    note.made_s = MAX(b->made_s, own.newest_s);
    note.has_made_s = note.made_s != 0;
    if (backups->drill == NULL && drill.at_s != 0) {
        note.drill = &drill; /* from before the cluster kept drills */
    }
    if (!same_facts(&own, backups_of_member(self)) || note.made_s > backups->newest_s ||
        note.drill != NULL || note.downloaded || (own.every_h != 0 && !backups->expected)) {
        propose(b, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note);
    }
}

static void adopt_schedule(struct backups *b, const Ringkeep__BackupSchedule *schedule)
{
    struct backup_schedule *p = &b->schedule;
    if (schedule != NULL &&
        (p->cluster_every_h != schedule->every_h || p->cluster_keep != schedule->keep)) {
        p->cluster_keep = schedule->keep;
        p->cluster_every_h = schedule->every_h;
        p->retry_at_ms = 0;
    }
}

void backup_announce(struct backups *b)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    ROW_SCOPED Ringkeep__MemberRow *self = NULL;
    const Ringkeep__BackupMade made = RINGKEEP__BACKUP_MADE__INIT;
    if (b->drill || b->a->restoring || !cluster_is_member(b->a->cluster) ||
        appliance_is_below_floor(b->a) || store_view_open(b->a->store, &view) != ERR_OK ||
        query_cluster(view, &row) != ERR_OK) {
        return;
    }
    uint8_t member_id[ID_SIZE];
    Ringkeep__BackupSetting setting = RINGKEEP__BACKUP_SETTING__INIT;
    cluster_member_id(b->a->cluster, member_id);
    const bool listed = query_member(view, member_id, &self) == ERR_OK;
    const Ringkeep__BackupSetting *noted = listed ? backups_of_member(self)->setting : NULL;
    backup_schedule_describe(b, noted, &setting);
    adopt_schedule(b, backups_of(row)->schedule);
    if (!b->schedule.shared && row->cluster_version >= COMMAND_WITH_ONE_SCHEDULE) {
        b->schedule.shared = true;
        b->schedule.announce_at_ms = 0;
    }
    b->schedule.unmerged =
        !listed || (b->schedule.shared && !backups_same_setting(&setting, noted));
    if (clock_boot_ms(b->a->clock) < b->schedule.announce_at_ms) {
        return;
    }
    if (listed) {
        announce_member(b, backups_of(row), self, &setting);
    }
    if (seen_here(b) && !row->backed_up) {
        propose(b, RINGKEEP__COMMAND__OP_BACKUP_MADE, &made);
    }
}

void backup_announce_now(struct backups *b)
{
    b->schedule.announce_at_ms = 0;
    backup_announce(b);
}
