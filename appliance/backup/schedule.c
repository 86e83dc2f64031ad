/* SPDX-License-Identifier: Apache-2.0 */
/* Scheduled backups: when one is due, whether the schedule works, and whether the wall clock can be
 * trusted to expire files. Loop thread. */
#include "appliance/backup/internal.h"

#include <stdio.h>
#include <stdlib.h>

#include "appliance/command/request.h"
#include "appliance/limits.h"
#include "appliance/task/core_port.h"

#define HOUR_S 3600u
#define DEFERRED_POLL_MS 100u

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
    p->running = true;
    const enum err e = backup_make_scheduled(b, !p->jumped && !p->unmerged);
    if (e != ERR_OK) {
        backup_schedule_ended(b, e, NULL);
    }
}

bool backup_schedule_defers(struct admin_request *r, void (*again)(struct admin_request *r))
{
    const struct backups *b = r->a->backups;
    if (b == NULL || !b->schedule.running || task_remaining_ms(&r->task) <= LIMIT_ADMIN_MS / 2) {
        return false;
    }
    admin_later(r, DEFERRED_POLL_MS, again);
    return true;
}

void backup_schedule_ended(struct backups *b, enum err e, const char *text)
{
    struct backup_schedule *p = &b->schedule;
    p->running = false;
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
}
