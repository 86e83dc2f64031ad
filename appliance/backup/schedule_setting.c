/* SPDX-License-Identifier: Apache-2.0 */
/* The schedule in effect, which is the cluster's. Below cluster version 11, that of ringkeepd.conf
 * comes first, and then the member's from `backup schedule`. The member's is kept beside its key,
 * because other members may share the backup directory. Loop thread. */
#include <stdio.h>

#include "appliance/backup/internal.h"
#include "appliance/backup/overview.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/command/step.h"
#include "base/config.h"
#include "base/file.h"
#include "base/log.h"
#include "base/parse.h"
#include "command.pb-c.h"
#include "keyring/store/backups.h"
#include "proto/version.h"

#define FILE_NAME "backup-schedule"
#define HOURS_MAX 8760u
_Static_assert(LIMIT_BACKUPS == BACKUPS_KEPT_MAX, "a merged schedule must fit the directory");

uint64_t backups_own_every_h(const struct appliance *a, const struct backups *b)
{
    if (b != NULL && b->schedule.shared) {
        return 0;
    }
    if (a->settings->backup_every_h != 0 || b == NULL) {
        return a->settings->backup_every_h;
    }
    return b->schedule.every_h;
}

static bool follows_cluster(const struct appliance *a, const struct backups *b)
{
    return b != NULL && backups_own_every_h(a, b) == 0 && b->schedule.cluster_every_h != 0;
}

uint64_t backups_every_h(const struct appliance *a, const struct backups *b)
{
    if (follows_cluster(a, b)) {
        return b->schedule.cluster_every_h;
    }
    return backups_own_every_h(a, b);
}

uint64_t backups_kept(const struct appliance *a, const struct backups *b)
{
    if (follows_cluster(a, b)) {
        return b->schedule.cluster_keep;
    }
    if (a->settings->backup_every_h != 0 || b == NULL || b->schedule.keep == 0) {
        return a->settings->backup_keep;
    }
    return b->schedule.keep;
}

enum err backup_schedule_read(
    const struct settings *s, uint64_t *every_h, uint64_t *keep, char *error, size_t error_size)
{
    char path[SETTINGS_PATH + 64];
    const struct config_key keys[] = {
        { "backup", "every_hours", CONFIG_NUMBER, every_h, 0, 0, HOURS_MAX, NULL },
        { "backup", "keep", CONFIG_NUMBER, keep, 0, 1, LIMIT_BACKUPS, NULL },
    };
    settings_tls_path(s, FILE_NAME, path, sizeof path);
    return config_read(path, keys, 2, error, error_size);
}

void backup_schedule_load(struct backups *b)
{
    char error[2 * SETTINGS_PATH];
    uint64_t every_h = 0, keep = 0;
    const enum err e = backup_schedule_read(b->a->settings, &every_h, &keep, error, sizeof error);
    if (e == ERR_OK) {
        b->schedule.every_h = every_h;
        b->schedule.keep = keep;
    } else if (e != ERR_NOTFOUND) {
        log_error("%s; set the schedule again with 'ringkeep backup schedule'", error);
    }
}

/* The member's file counts only for its first note, since nothing edits or removes it afterward. */
void backup_schedule_describe(const struct backups *b,
                              const Ringkeep__BackupSetting *noted,
                              Ringkeep__BackupSetting *out)
{
    const struct settings *s = b->a->settings;
    const bool by_file = s->backup_every_h == 0 && b->schedule.keep != 0;
    if (by_file && noted != NULL) {
        *out = *noted;
        return;
    }
    out->has_every_h = s->backup_every_h != 0 || s->backup_off || by_file;
    out->every_h = (uint32_t)(by_file ? b->schedule.every_h : s->backup_every_h);
    out->keep = (uint32_t)(by_file ? b->schedule.keep : s->backup_keep);
}

/* -- backup schedule ------------------------------------------------------------------------- */

/* *keep holds the default. False ends the request. */
static bool read_arguments(struct admin_request *r, uint64_t *every_h, uint64_t *keep)
{
    char text[128];
    const char *hours = admin_argument(r, "hours"), *count = admin_argument(r, "keep");
    if (hours == NULL || !decimal_parse(hours, HOURS_MAX, every_h) ||
        (count != NULL && !decimal_parse(count, LIMIT_BACKUPS, keep)) || *keep == 0) {
        (void)snprintf(text, sizeof text, "give 0 to %u hours, and 1 to %u backups to keep",
                       HOURS_MAX, LIMIT_BACKUPS);
        admin_fail(r, ERR_USAGE, text);
        return false;
    }
    return true;
}

static void reply_for_cluster(struct admin_request *r)
{
    struct backups_overview o;
    if (r->a->backups != NULL) {
        backup_announce_now(r->a->backups);
    }
    backups_overview(r->a, &o);
    admin_number(r, "backup_every_hours", o.every_h);
    admin_number(r, "backup_keep", o.keep);
    if (o.with_own[0] != '\0' && cluster_version(r->a->cluster) < COMMAND_WITH_ONE_SCHEDULE) {
        admin_step(r, ADVICE("end-own-schedule", o.with_own, RINGKEEP("backup", "schedule", "0")),
                   "a member's own schedule takes precedence on %s; to end it, remove [backup] "
                   "every_hours from ringkeepd.conf there, or ",
                   o.with_own);
    }
    admin_done(r);
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, reply_for_cluster);
}

static void set_for_cluster(struct admin_request *r)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__BackupSchedule schedule = RINGKEEP__BACKUP_SCHEDULE__INIT;
    struct backups_overview o;
    backups_overview(r->a, &o);
    uint64_t every_h = 0, keep = o.keep != 0 ? o.keep : backups_kept(r->a, r->a->backups);
    if (read_arguments(r, &every_h, &keep)) {
        schedule.every_h = (uint32_t)every_h;
        schedule.keep = (uint32_t)keep;
        note.schedule = &schedule;
        admin_propose(r, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note, "saving the cluster's schedule",
                      on_committed);
    }
}

static void set_for_member(struct admin_request *r, struct backups *b)
{
    char path[SETTINGS_PATH + 64], text[128];
    backup_announce(b); /* the cluster's schedule may be new */
    uint64_t every_h = 0, keep = backups_kept(r->a, b);
    if (!read_arguments(r, &every_h, &keep)) {
        return;
    }
    if (r->a->settings->backup_every_h != 0) {
        admin_fail(r, ERR_REFUSED,
                   "this member's ringkeepd.conf sets the schedule; change or remove [backup] "
                   "every_hours there, and restart the member");
        return;
    }
    if (every_h == 0 && follows_cluster(r->a, b)) {
        admin_fail(r, ERR_REFUSED,
                   "this member follows the cluster's schedule; to turn that off, run: ringkeep "
                   "backup schedule 0 --all-members");
        return;
    }
    settings_tls_path(r->a->settings, FILE_NAME, path, sizeof path);
    (void)snprintf(text, sizeof text, "[backup]\nevery_hours = %u\nkeep = %u\n", (unsigned)every_h,
                   (unsigned)keep);
    if (!admin_require(r, file_replace(path, bytes_of_text(text), 0600))) {
        return;
    }
    b->schedule.every_h = every_h;
    b->schedule.keep = keep;
    b->schedule.retry_at_ms = 0;
    backup_announce_now(b);
    admin_number(r, "backup_every_hours", backups_every_h(r->a, b));
    admin_number(r, "backup_keep", backups_kept(r->a, b));
    if (follows_cluster(r->a, b)) {
        admin_text(r, "next", "this member follows the cluster's schedule again");
    }
    admin_done(r);
}

void admin_backup_schedule(struct admin_request *r)
{
    if (admin_argument(r, "all_members") != NULL ||
        cluster_version(r->a->cluster) >= COMMAND_WITH_ONE_SCHEDULE) {
        admin_quorum(r, set_for_cluster);
    } else if (r->a->backups == NULL) {
        admin_fail(r, ERR_WRONG_STATE, NULL);
    } else {
        set_for_member(r, r->a->backups);
    }
}
