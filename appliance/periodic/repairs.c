/* SPDX-License-Identifier: Apache-2.0 */
/* A repair is recorded like an administrative command named "repair": the core first reserves space
 * for it, so a full audit log delays the record and loses nothing. */
#include "appliance/periodic/repairs.h"

#include <stdio.h>

#include "base/repair.h"
#include "base/utc.h"

static enum err ask(struct repair_audit *r, unsigned command, core_reply_cb cb)
{
    struct core_request q = { .command = command };
    q.section[CORE_IN(AUDIT_ADMIT, command)] =
        bytes_of_text(r->of_recovery ? "cluster recover" : "repair");
    q.section[CORE_IN(AUDIT_ADMIT, arguments)] = bytes_of_text(r->note);
    memcpy(q.request_id, r->id, sizeof r->id);
    return task_ask(&r->task, &q, cb, r);
}

static void finish(struct repair_audit *r)
{
    r->busy = false;
    r->done(r->task.owner);
}

/* Runs in libuv's thread pool, because the disk that needed the repair may be slow. */
static void save(uv_work_t *work)
{
    const struct repair_audit *r = work->data;
    if (r->of_recovery) {
        recovered_remove(r->task.a->settings->store);
    } else {
        repair_audited(r->number);
    }
}

static void on_saved(uv_work_t *work, int status)
{
    (void)status;
    finish(work->data);
}

static void on_recorded(void *arg, enum err e, const struct core_reply *reply)
{
    struct repair_audit *r = arg;
    (void)reply;
    if (e == ERR_OK && r->of_recovery) {
        r->recovery_due = false;
    }
    r->save.data = r;
    if (e != ERR_OK || uv_queue_work(r->task.a->loop, &r->save, save, on_saved) != 0) {
        finish(r);
    }
}

static void on_admitted(void *arg, enum err e, const struct core_reply *reply)
{
    struct repair_audit *r = arg;
    (void)reply;
    if (e != ERR_OK || ask(r, CORE_AUDIT_OUTCOME, on_recorded) != ERR_OK) {
        finish(r);
    }
}

/* Describes the oldest repair without a record. Those that the history no longer holds in full
 * share one record. */
static void describe(struct repair_audit *r, const struct repair_history *h)
{
    char found[32];
    unsigned i = 0;
    while (i < h->count && h->latest[i].number <= h->audited) {
        i++;
    }
    if (i < h->count && h->latest[i].number == h->audited + 1) {
        const struct repair *one = &h->latest[i];
        r->number = one->number;
        (void)utc_format(one->time_s, UTC_RFC3339, found, sizeof found);
        (void)snprintf(r->note, sizeof r->note, "number=%llu kind=%s found=%s cause='%s'",
                       (unsigned long long)one->number, repair_name(one->kind), found, one->cause);
        return;
    }
    r->number = h->total;
    if (i < h->count) {
        r->number = h->latest[i].number - 1;
    }
    (void)snprintf(r->note, sizeof r->note, "numbers=%llu-%llu", (unsigned long long)h->audited + 1,
                   (unsigned long long)r->number);
}

/* Returns false unless a recovery has taken effect and has no record. */
static bool describe_recovery(struct repair_audit *r, const struct appliance *a)
{
    uint8_t epoch[ID_SIZE];
    char ran[32], hex[2 * ID_SIZE + 1];
    if (!r->recovery_read) {
        r->recovery_read = true;
        r->recovery_due = recovered_load(a->settings->store, &r->recovery);
    }
    if (!r->recovery_due) {
        return false;
    }
    cluster_recovery_epoch(a->cluster, epoch);
    (void)utc_format(get_u64(r->recovery.time_s), UTC_RFC3339, ran, sizeof ran);
    (void)snprintf(r->note, sizeof r->note, "ran=%s last_entry=%llu epoch=%s", ran,
                   (unsigned long long)get_u64(r->recovery.last_index),
                   hex_from(bytes_of(epoch, ID_SIZE), hex));
    return id_equal(epoch, r->recovery.epoch);
}

bool repair_audit_round(struct repair_audit *r,
                        struct appliance *a,
                        void (*done)(void *owner),
                        void *owner)
{
    struct repair_history history;
    if (r->busy || appliance_state(a) == CORE_UNINITIALISED) {
        return false;
    }
    r->of_recovery = describe_recovery(r, a);
    if (!r->of_recovery) {
        repair_get(&history);
        if (history.audited >= history.total) {
            return false;
        }
        describe(r, &history);
    }
    random_fill(a->random, r->id, sizeof r->id);
    task_begin(&r->task, a, LIMIT_REQUEST_MS, owner);
    r->done = done;
    r->busy = ask(r, CORE_AUDIT_ADMIT, on_admitted) == ERR_OK;
    return r->busy;
}
