/* SPDX-License-Identifier: Apache-2.0 */
/* Scheduled backups: when one is due, whether the schedule works, and whether the wall clock can be
 * trusted to expire files. Also tells the cluster that it has a backup. Loop thread. */
#include "appliance/backup/internal.h"

#include <stdio.h>
#include <stdlib.h>

#include "appliance/limits.h"
#include "appliance/task/core_port.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#define HOUR_S 3600u
#define BACKUP_MADE_VERSION 5u /* the command version of BackupMade */

/* -- the wall clock -------------------------------------------------------------------------- */

/* The wall time at which the machine booted. It changes only when the clock is set. */
static int64_t boot_time_s(const struct backups *b)
{
    return (int64_t)clock_wall_s(b->a->clock) - (int64_t)(clock_boot_ms(b->a->clock) / 1000);
}

static void watch_clock(struct backups *b)
{
    struct backup_schedule *p = &b->schedule;
    const int64_t boot_s = boot_time_s(b);
    if (llabs(boot_s - p->boot_s) > LIMIT_BACKUP_SKEW_S) {
        p->jumped = true;
        p->steady_at_ms = clock_boot_ms(b->a->clock) + HOUR_S * UINT64_C(1000);
    }
    p->boot_s = boot_s;
}

void backup_schedule_open(struct backups *b)
{
    b->schedule.boot_s = boot_time_s(b);
}

bool backup_clock_is_steady(struct backups *b)
{
    watch_clock(b);
    return clock_boot_ms(b->a->clock) >= b->schedule.steady_at_ms;
}

/* -- the schedule ---------------------------------------------------------------------------- */

/* A backup dated in the future does not postpone the next one. */
static bool is_overdue(const struct backups *b)
{
    const uint64_t every_h = backups_every_h(b->a, b), last_s = b->known.scheduled_s;
    const uint64_t now_s = clock_wall_s(b->a->clock);
    return every_h != 0 && (last_s == 0 || now_s >= last_s + every_h * HOUR_S ||
                            last_s > now_s + LIMIT_BACKUP_SKEW_S);
}

/* A recovery key that was created at another member arrives with a new membership list. */
static bool may_retry(const struct backups *b)
{
    return clock_boot_ms(b->a->clock) >= b->schedule.retry_at_ms ||
           core_port_status(b->a->port)->membership_version != b->schedule.membership_version;
}

bool backup_schedule_is_due(const struct backups *b)
{
    return is_overdue(b) && !backup_job_waits(b) && !b->a->restoring && may_retry(b) &&
           appliance_state(b->a) == CORE_AUTHORIZED && cluster_is_member(b->a->cluster) &&
           !store_is_damaged(b->a->store); /* the backup follows the repair */
}

void backup_schedule_run(struct backups *b)
{
    struct backup_schedule *p = &b->schedule;
    watch_clock(b);
    p->retry_at_ms = clock_boot_ms(b->a->clock) + LIMIT_BACKUP_RETRY_S * UINT64_C(1000);
    p->membership_version = core_port_status(b->a->port)->membership_version;
    const enum err e = backup_make_scheduled(b, !p->jumped);
    if (e != ERR_OK) {
        backup_schedule_ended(b, e, NULL);
    }
}

void backup_schedule_ended(struct backups *b, enum err e, const char *text)
{
    struct backup_schedule *p = &b->schedule;
    if (e == ERR_OK) {
        p->failure[0] = '\0';
        p->jumped = false;
        p->overdue = false;
    } else {
        (void)snprintf(p->failure, sizeof p->failure, "%s", text != NULL ? text : err_text(e));
    }
}

const char *backups_schedule_failure(const struct backups *b)
{
    if (b == NULL || !is_overdue(b)) {
        return NULL;
    }
    const struct backup_schedule *p = &b->schedule;
    if (p->failure[0] != '\0') {
        return p->failure;
    }
    const uint64_t late_ms = clock_boot_ms(b->a->clock) - p->overdue_since_ms;
    if (!p->overdue || late_ms < LIMIT_BACKUP_LATE_S * UINT64_C(1000)) {
        return NULL;
    }
    if (appliance_state(b->a) != CORE_AUTHORIZED) {
        return "a backup is overdue, and this member is not authorized";
    }
    return "a backup is overdue: another job is running, or the backup directory hangs";
}

/* -- whether the cluster has a backup -------------------------------------------------------- */

static bool seen_here(const struct backups *b)
{
    return b != NULL && (b->made || b->known.last_s != 0 || b->known.future_dated);
}

bool backups_exist(const struct backups *b, const struct Ringkeep__ClusterRow *cluster)
{
    return cluster->backed_up || cluster->has_successors ||
           seen_here(b); /* has_successors: it came from a restore */
}

static void on_announced(void *arg, enum err e, const struct outcome *outcome)
{
    (void)arg, (void)e, (void)outcome; /* the next round reads the result from the store */
}

/* Records in the log that a backup exists, since other members cannot see this member's files. */
static void announce(struct backups *b)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    const Ringkeep__BackupMade m = RINGKEEP__BACKUP_MADE__INIT;
    const uint64_t now_ms = clock_boot_ms(b->a->clock);
    if (!seen_here(b) || now_ms < b->schedule.announce_at_ms || b->busy || b->a->restoring ||
        !cluster_is_member(b->a->cluster) || cluster_version(b->a->cluster) < BACKUP_MADE_VERSION) {
        return;
    }
    b->schedule.announce_at_ms = now_ms + LIMIT_BACKUP_ANNOUNCE_MS;
    if (store_view_open(b->a->store, &view) == ERR_OK && query_cluster(view, &row) == ERR_OK &&
        !row->backed_up) {
        task_extend(&b->task, LIMIT_REQUEST_MS);
        (void)!task_send(&b->task, NULL, RINGKEEP__COMMAND__OP_BACKUP_MADE, &m, on_announced, NULL);
    }
}

void backup_schedule_tick(struct backups *b)
{
    struct backup_schedule *p = &b->schedule;
    const bool overdue = is_overdue(b) && cluster_is_member(b->a->cluster);
    watch_clock(b);
    if (overdue && !p->overdue) {
        p->overdue_since_ms = clock_boot_ms(b->a->clock);
    } else if (!overdue) {
        p->failure[0] = '\0';
    }
    p->overdue = overdue;
    announce(b);
}
