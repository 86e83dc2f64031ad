/* SPDX-License-Identifier: Apache-2.0 */
/* The schedule in effect: that of ringkeepd.conf, or else the one from `backup schedule`. The
 * latter is kept beside the member's key, because other members may share the backup directory.
 * Loop thread. */
#include <stdio.h>

#include "appliance/backup/internal.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "base/config.h"
#include "base/file.h"
#include "base/log.h"
#include "base/parse.h"

#define FILE_NAME "backup-schedule"
#define HOURS_MAX 8760u

uint64_t backups_every_h(const struct appliance *a, const struct backups *b)
{
    if (a->settings->backup_every_h != 0 || b == NULL) {
        return a->settings->backup_every_h;
    }
    return b->schedule.every_h;
}

uint64_t backups_kept(const struct appliance *a, const struct backups *b)
{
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

void admin_backup_schedule(struct admin_request *r)
{
    char path[SETTINGS_PATH + 64], text[128];
    struct backups *b = r->a->backups;
    const char *hours = admin_argument(r, "hours"), *count = admin_argument(r, "keep");
    uint64_t every_h = 0, keep = backups_kept(r->a, b);
    if (hours == NULL || !decimal_parse(hours, HOURS_MAX, &every_h) ||
        (count != NULL && !decimal_parse(count, LIMIT_BACKUPS, &keep)) || keep == 0) {
        (void)snprintf(text, sizeof text, "give 0 to %u hours, and 1 to %u backups to keep",
                       HOURS_MAX, LIMIT_BACKUPS);
        admin_fail(r, ERR_USAGE, text);
        return;
    }
    if (r->a->settings->backup_every_h != 0) {
        admin_fail(r, ERR_REFUSED,
                   "this member's ringkeepd.conf sets the schedule; change or remove [backup] "
                   "every_hours there, and restart the member");
        return;
    }
    settings_tls_path(r->a->settings, FILE_NAME, path, sizeof path);
    (void)snprintf(text, sizeof text, "[backup]\nevery_hours = %u\nkeep = %u\n", (unsigned)every_h,
                   (unsigned)keep);
    if (admin_require(r, b == NULL ? ERR_WRONG_STATE
                                   : file_replace(path, bytes_of_text(text), 0600))) {
        b->schedule.every_h = every_h;
        b->schedule.keep = keep;
        b->schedule.retry_at_ms = 0;
        admin_number(r, "backup_every_hours", every_h);
        admin_number(r, "backup_keep", keep);
        admin_done(r);
    }
}
