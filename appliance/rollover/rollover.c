/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the rollover task's rounds, and decides whether this member may serve during a rollover. */
#include <stdlib.h>
#include <string.h>

#include "appliance/rollover/internal.h"
#include "appliance/task/core_port.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/limits.h"

#define IDLE_MS 1000u
#define ACTIVE_MS 100u
#define SURVEY_MS 500u
#define SURVEY_IDLE_MS 5000u
#define ERROR_MS 10000u  /* how long `status` reports a failure */
#define BUSY_PER_S 1000u /* rate of clients' calls above which resealing is throttled */

static void note_cluster(struct rollover *s, const Ringkeep__ClusterRow *c)
{
    s->rolled = rollover_of(c)->has_previous;
    if (id_order(s->current, rollover_smk(c)) != 0) {
        memcpy(s->current, rollover_smk(c), ID_SIZE);
        s->changed_ms = rollover_now(s);
        s->survey_ms = 0;
        rollover_soon(s, 0);
    }
}

static bool core_has_current_smk(struct rollover *s)
{
    const uint8_t *primary = core_port_status(s->a->port)->smk_id;
    if (memcmp(s->current, primary, ID_SIZE) != 0 && memcmp(s->current, s->usable, ID_SIZE) != 0 &&
        !bytes_all_zero(bytes_of(primary, ID_SIZE))) {
        s->serves_ms = UINT64_MAX;
    } else if (s->serves_ms == UINT64_MAX) {
        s->serves_ms = rollover_now(s) + ROLLOVER_WORKERS_MS;
    } else if (s->serves_ms != 0 && rollover_now(s) >= s->serves_ms) {
        s->serves_ms = 0;
    }
    return s->serves_ms == 0;
}

bool rollover_serves(const struct appliance *a, const struct store_view *view, unsigned calls)
{
    struct rollover *s = a->rollover;
    if (s == NULL) {
        return true;
    }
    if (store_view_index(view) != s->index) {
        ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
        if (query_cluster(view, &c) != ERR_OK) {
            return true; /* let the request report the store's error */
        }
        s->index = store_view_index(view);
        note_cluster(s, c);
    }
    s->calls += calls;
    return core_has_current_smk(s);
}

struct survey {
    struct rollover *s;
    bool plans;
};

static enum err survey_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *k)
{
    const struct survey *x = arg;
    (void)key;
    rollover_progress_add(&x->s->progress, x->s->cluster, k);
    if (x->plans) {
        rollover_records_consider(x->s, k);
    }
    rollover_objects_consider(x->s, k);
    return ERR_OK;
}

/* Scans all keyrings to update the progress and queue work. After its census a keyring refuses
 * objects under the previous SMK, so no census is queued until the workers have the new one. */
static void survey(struct rollover *s)
{
    const uint64_t now = rollover_now(s), elapsed_ms = now - s->surveyed_ms + 1;
    const uint64_t before = s->progress.objects - s->progress.objects_left;
    struct survey x = { s, s->leads && s->census.count == 0 && s->records.count == 0 &&
                               now >= s->changed_ms + ROLLOVER_WORKERS_MS + ACTIVE_MS };
    s->progress = (struct rollover_progress){ 0 };
    (void)rollover_note(s, rollover_each_keyring(s->view, survey_keyring, &x), NULL);
    const uint64_t done = s->progress.objects - s->progress.objects_left;
    double rate = 0;
    if (done > before) {
        rate = 1000.0 * (double)(done - before) / (double)elapsed_ms;
    }
    if (s->rate < 1 || elapsed_ms >= SURVEY_IDLE_MS) {
        s->rate = rate;
    } else {
        s->rate = (3 * s->rate + rate) / 4;
    }
    /* Clients avoid a member that is resealing, so a short lull does not count as idle. */
    if (s->calls > BUSY_PER_S * elapsed_ms / 1000) {
        s->busy_until_ms = now + LIMIT_ROLLOVER_REST_MS;
    }
    s->clients_busy = now < s->busy_until_ms;
    s->calls = 0;
    s->surveyed_ms = now;
    const bool moves =
        s->rate >= 1 || s->progress.records_left > 0 || s->census.count > 0 || s->records.count > 0;
    s->survey_ms = now + (uint64_t)(moves ? SURVEY_MS : SURVEY_IDLE_MS) *
                             (1 + s->progress.keyrings / LIMIT_ROLLOVER_SURVEY);
}

static void run_round(struct rollover *s)
{
    struct replica_status raft = { 0 };
    cluster_replica_status(s->a->cluster, &raft);
    s->leads = raft.role == REPLICA_LEADER && raft.leader_ready;
    if (!(rollover_now(s) < s->error_ms + ERROR_MS)) {
        s->error = ERR_OK;
    }
    note_cluster(s, s->cluster);
    rollover_pause_round(s);
    if (s->rolled && core_has_current_smk(s)) {
        if (rollover_now(s) >= s->survey_ms) {
            survey(s);
        }
        rollover_records_round(s);
        rollover_objects_round(s);
    }
    rollover_phases_round(s);
    if (rollover_of(s->cluster)->phase != ROLLOVER_IDLE || s->passes > 0) {
        rollover_soon(s, ACTIVE_MS);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct rollover *s = timer->data;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    (void)uv_timer_start(timer, on_timer, IDLE_MS, 0);
    if (appliance_state(s->a) != CORE_AUTHORIZED) {
        s->phases.has_next = s->phases.lacks_key = false;
        return;
    }
    if (cluster_is_damaged(s->a->cluster)) {
        return;
    }
    if (store_view_open(s->a->store, &view) != ERR_OK || query_cluster(view, &c) != ERR_OK ||
        c->rollover == NULL) {
        return;
    }
    s->view = view;
    s->cluster = c;
    run_round(s);
    s->view = NULL;
    s->cluster = NULL;
}

void rollover_wake(const struct appliance *a)
{
    if (a->rollover != NULL) {
        rollover_soon(a->rollover, 0);
    }
}

enum err rollover_open(struct appliance *a)
{
    struct rollover *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->a = a;
    TAILQ_INIT(&s->order);
    s->held = 1;
    s->timer.data = s;
    task_begin(&s->task, a, LIMIT_REQUEST_MS, s);
    (void)uv_timer_init(a->loop, &s->timer); /* init and start cannot fail for a new timer */
    (void)uv_timer_start(&s->timer, on_timer, IDLE_MS, 0);
    a->rollover = s;
    return ERR_OK;
}

static void on_closed(uv_handle_t *timer)
{
    (void)!rollover_resumes(timer->data);
}

void rollover_close(struct appliance *a)
{
    if (a->rollover != NULL) {
        a->rollover->closing = true;
        uv_close((uv_handle_t *)&a->rollover->timer, on_closed);
        a->rollover = NULL;
    }
}
