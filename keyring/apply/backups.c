/* SPDX-License-Identifier: Apache-2.0 */
/* Applies notes about backups: the cluster's schedule, each member's part, and the last drill. */
#include "keyring/apply/internal.h"

#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/store/backups.h"
#include "keyring/store/query.h"
#include "proto/version.h"

void apply_secrets_count(Ringkeep__ClusterRow *row, Ringkeep__BackupsRow *backups)
{
    *backups = *backups_of(row);
    backups->secrets_version++;
    row->backups = backups;
}

enum err apply_secrets_changed(struct apply *a)
{
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__BackupsRow backups;
    apply_secrets_count(&row, &backups);
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

struct survey {
    bool all_noted;    /* every member has noted its setting */
    uint32_t keep;     /* the most that any setting keeps */
    uint64_t newest_s; /* the newest backup that a member has */
};

static enum err survey_member(void *arg, struct bytes key, const Ringkeep__MemberRow *row)
{
    struct survey *v = arg;
    const Ringkeep__MemberBackups *m = backups_of_member(row);
    (void)key;
    v->all_noted = v->all_noted && m->setting != NULL;
    v->keep = MAX(v->keep, m->setting != NULL ? m->setting->keep : 0);
    v->newest_s = MAX(v->newest_s, m->newest_s);
    return ERR_OK;
}

/* After an upgrade, the default waits for all settings, because any of them replaces it. */
enum err apply_backups_settle(struct apply *a, enum apply_backups_cause cause)
{
    ROW_SCOPED Ringkeep__ClusterRow *stored = NULL;
    struct survey v = { .all_noted = true, .keep = BACKUPS_KEPT };
    TRY(query_cluster(a->v, &stored));
    if (stored->cluster_version < COMMAND_WITH_ONE_SCHEDULE || !stored->has_recovery) {
        return ERR_OK;
    }
    TRY(query_each_member(a->v, bytes_of(NULL, 0), survey_member, &v));
    Ringkeep__ClusterRow row = *stored;
    Ringkeep__BackupsRow backups = *backups_of(stored);
    Ringkeep__BackupSchedule daily = RINGKEEP__BACKUP_SCHEDULE__INIT;
    if (backups.schedule == NULL && (v.all_noted || cause == BACKUPS_KEY_CREATED)) {
        daily.every_h = BACKUPS_DAILY_H;
        daily.keep = v.keep;
        backups.schedule = &daily;
        backups.since_s = a->stamp;
        backups.expected = 0;
    }
    const bool left_members =
        backups.newest_s > v.newest_s || (backups.newest_s == 0 && row.backed_up);
    if (cause == BACKUPS_VERSION_RAISED && left_members) {
        backups.has_downloaded = backups.downloaded = 1; /* earlier versions did not note how */
    }
    backups.has_gone = backups.gone =
        backups.newest_s != 0 && v.newest_s == 0 && !backups.downloaded;
    row.backups = &backups;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

/* Makes *s as frequent as the setting, and lets it reach as far back. If that takes too many files,
 * the interval yields, since a longer one deletes nothing. */
static void widen(Ringkeep__BackupSchedule *s, const Ringkeep__BackupSetting *setting)
{
    const uint64_t span_h =
        MAX((uint64_t)s->every_h * s->keep, (uint64_t)setting->every_h * setting->keep);
    const uint64_t every_h =
        MAX(MIN(s->every_h, setting->every_h), howmany(span_h, BACKUPS_KEPT_MAX));
    s->every_h = (uint32_t)every_h;
    s->keep = (uint32_t)howmany(span_h, every_h);
}

/* A setting that was edited replaces the cluster's schedule. A member's first one can only widen
 * it, so that neither an upgrade nor a join ends or deletes backups. */
static void adopt_setting(Ringkeep__BackupsRow *backups,
                          const Ringkeep__BackupSetting *old,
                          const Ringkeep__BackupSetting *setting,
                          Ringkeep__BackupSchedule *out)
{
    if (setting == NULL || !setting->has_every_h || backups_same_setting(old, setting)) {
        return;
    }
    const bool is_first = old == NULL && backups->schedule != NULL;
    if (is_first && (backups->chosen || setting->every_h == 0)) {
        return;
    }
    if (is_first && backups->schedule->every_h != 0) {
        *out = *backups->schedule;
        widen(out, setting);
    } else {
        out->every_h = setting->every_h;
        out->keep = setting->keep;
    }
    backups->schedule = out;
    backups->expected = 0;
}

/* Turning a schedule off clears `expected`, and any member that still has one sets it again. */
static enum err note_member(struct apply *a,
                            const Ringkeep__BackupNote *note,
                            Ringkeep__BackupsRow *backups,
                            Ringkeep__BackupSchedule *adopted)
{
    ROW_SCOPED Ringkeep__MemberRow *old = NULL;
    const Ringkeep__BackupSetting *setting = note->member->setting;
    REQUIRE(apply_sized(note->member_id, ID_SIZE), ERR_MALFORMED);
    REQUIRE(setting == NULL || (setting->keep != 0 && setting->keep <= BACKUPS_KEPT_MAX),
            ERR_MALFORMED);
    TRY(rows_get_member(a->v, wire_bytes(note->member_id), &old));
    if (note->member->every_h != 0 || backups_of_member(old)->every_h != 0) {
        backups->expected = note->member->every_h != 0;
    }
    adopt_setting(backups, backups_of_member(old)->setting, setting, adopted);
    Ringkeep__MemberRow row = *old;
    row.backups = note->member;
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(note->member_id), &row);
}

/* Only a drill that tries the kit clears its failure, or the request that follows a change. Any
 * failure ends the kit's proof. */
static Ringkeep__BackupDrill merge_drill(const Ringkeep__BackupsRow *backups,
                                         const Ringkeep__BackupDrill *noted)
{
    const Ringkeep__BackupDrill *old = backups->drill;
    Ringkeep__BackupDrill drill = *noted;
    if (noted->secrets_version == BACKUPS_KIT_UNTRIED) {
        drill.secrets_version = old != NULL ? old->secrets_version : backups->secrets_version;
        drill.kit = old != NULL && old->kit;
    } else if (!noted->succeeded) {
        drill.secrets_version = BACKUPS_KIT_FAILED;
    }
    drill.kit = drill.kit && drill.succeeded;
    return drill;
}

static bool is_scheduled(const Ringkeep__BackupsRow *backups)
{
    return backups->expected || backups_interval_h(backups) != 0;
}

enum err apply_backup_note(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__BackupNote *note = c->backup_note;
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__BackupsRow backups = *backups_of(a->cluster);
    Ringkeep__BackupDrill drill;
    Ringkeep__BackupSchedule adopted = RINGKEEP__BACKUP_SCHEDULE__INIT;
    if (!is_scheduled(&backups) || backups.since_s > a->stamp) {
        backups.since_s = a->stamp;
    }
    if (note->schedule != NULL) {
        REQUIRE(note->schedule->keep != 0, ERR_MALFORMED);
        backups.schedule = note->schedule;
        backups.expected = 0;
        backups.has_chosen = backups.chosen = row.cluster_version >= COMMAND_WITH_ONE_SCHEDULE;
    }
    if (note->member != NULL) {
        TRY(note_member(a, note, &backups, &adopted));
    }
    if (note->downloaded) {
        backups.has_downloaded = backups.downloaded = 1;
    }
    if (note->has_made_s && (note->made_s > backups.newest_s || backups.newest_s > a->stamp)) {
        backups.newest_s = note->made_s; /* also replaces a date in the future */
    }
    if (note->drill != NULL) {
        drill = merge_drill(&backups, note->drill);
        backups.drill = &drill;
    }
    if (note->proved_key > backups.proved_key && note->proved_key <= row.membership_version) {
        backups.has_proved_key = 1;
        backups.proved_key = note->proved_key;
    }
    if (note->has_unreviewed_s) {
        backups.has_unreviewed_s = note->unreviewed_s != 0;
        backups.unreviewed_s = note->unreviewed_s;
    }
    row.backups = &backups;
    TRY(rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row));
    return apply_backups_settle(a, BACKUPS_NOTED);
}
