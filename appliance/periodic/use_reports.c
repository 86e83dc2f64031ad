/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes UsesReport commands. Applying one twice does no harm, so a report whose outcome is
 * unknown simply stays in the queue.
 *
 * A report has up to 1,024 rows, and at most one goes out in a second. Reports that are not full
 * average one in 10 seconds, with a burst of 30. An orderly stop sends the rest for up to 500
 * ms. The member also queues up to 2,048 names of gateways' callers for its reports. */
#include "appliance/periodic/use_reports.h"

#include <stdlib.h>
#include <sys/param.h>

#include "appliance/limits.h"
#include "appliance/state/uses_file.h"
#include "appliance/task/task.h"
#include "base/log.h"
#include "base/syserr.h"
#include "keyring/limits.h"
#include "keyring/store/last_use.h"
#include "proto/version.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define BURST_MS ((uint64_t)LIMIT_USES_REPORT_BURST * LIMIT_USES_REPORT_MS)
#define USE_SIZE (84u + USE_CLIENTS_SIZE) /* of an encoded ReportedUse, at most */

_Static_assert(LIMIT_USES_REPORTED *USE_SIZE + 1024u <= LIMIT_COMMAND, "a report fits a command");

struct use_reports {
    struct appliance *a;
    struct task task;
    uv_timer_t timer;
    char path[SETTINGS_PATH + 64];
    bool sending, failed, rolled_back;
    unsigned count;      /* of the uses in the current report */
    unsigned callers;    /* of the callers that follow them */
    uint64_t since_s;    /* the loss that it reports, or 0 */
    uint64_t reported_s; /* see use_reports_reported */
    uint64_t covered_s;  /* what that becomes with the current report */
    uint8_t member_id[ID_SIZE];
    uint64_t charged_ms; /* when the reports so far would have been sent without a burst */
    Ringkeep__ReportedUse use[LIMIT_USES_REPORTED], *pointer[LIMIT_USES_REPORTED];
    uint8_t clients[LIMIT_USES_REPORTED][USE_CLIENTS_SIZE];
};

/* Returns false while the cluster cannot store uses. */
static bool start_queue(struct use_reports *p)
{
    if (!cluster_is_member(p->a->cluster) || appliance_is_below_floor(p->a)) {
        return false;
    }
    uses_start_queue(p->a->uses);
    uses_queue_all_kinds(p->a->uses);
    uses_queue_clients(p->a->uses, cluster_version(p->a->cluster) >= COMMAND_WITH_USE_CLIENTS);
    return true;
}

uint64_t use_reports_reported(const struct use_reports *p)
{
    return p != NULL ? p->reported_s : 0;
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct use_reports *p = arg;
    (void)index;
    p->sending = false;
    p->failed = e != ERR_OK;
    if (p->failed) {
        log_debug("cannot report key uses: %s", err_text(e));
        return;
    }
    uses_dequeue(p->a->uses, p->count - p->callers);
    uses_callers_dequeue(p->a->uses, p->callers);
    uses_loss_stored(p->a->uses, p->since_s);
    p->reported_s = p->covered_s;
}

/* The uses stay queued until this member's store shows them, so that a listing misses none. */
static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct use_reports *p = arg;
    if (e != ERR_OK) {
        on_visible(p, e, 0);
        return;
    }
    task_visible(&p->task, outcome->index, LIMIT_REQUEST_MS, on_visible);
}

static void add_use(void *arg, const struct use *use, const struct use_clients *clients)
{
    struct use_reports *p = arg;
    Ringkeep__ReportedUse *out = &p->use[p->count];
    ringkeep__reported_use__init(out);
    out->keyring_id = wire_array(use->keyring_id, ID_SIZE);
    out->handle = use_object_of(use->handle);
    out->kind = use_kind_of(use->handle);
    out->has_kind = out->kind != LAST_USE_SERVED;
    out->last_s = use->last_s;
    out->client = wire_array(use->client, DIGEST_SIZE);
    if (clients != NULL) {
        out->has_clients = 1;
        out->clients = wire_data(use_clients_encode(clients, p->clients[p->count]));
    }
    p->pointer[p->count++] = out;
}

static void add_callers(struct use_reports *p)
{
    _Static_assert(STATEMENT_CALLER <= USE_CLIENTS_SIZE, "USE_SIZE covers a caller");
    p->callers = MIN(uses_callers_queued(p->a->uses), LIMIT_USES_REPORTED - p->count);
    for (unsigned i = 0; i < p->callers; i++) {
        struct use_caller *caller = uses_caller(p->a->uses, i);
        add_use(p, &caller->use, NULL);
        p->use[p->count - 1].caller = caller->name;
    }
}

static void send_report(struct use_reports *p)
{
    Ringkeep__UsesReport m = RINGKEEP__USES_REPORT__INIT;
    p->sending = true;
    p->count = 0;
    p->since_s = uses_since(p->a->uses, NULL);
    m.n_uses = uses_peek(p->a->uses, LIMIT_USES_REPORTED, add_use, p);
    m.uses = p->pointer;
    m.lost = p->since_s != 0;
    p->covered_s = m.n_uses == uses_queued(p->a->uses) ? clock_wall_s(p->a->clock) : p->reported_s;
    add_callers(p);
    m.n_uses = p->count;
    cluster_member_id(p->a->cluster, p->member_id);
    m.has_member_id = m.has_reported_s = 1;
    m.member_id = wire_array(p->member_id, ID_SIZE);
    m.reported_s = p->covered_s;
    task_begin(&p->task, p->a, LIMIT_REQUEST_MS, p);
    task_propose(&p->task, NULL, RINGKEEP__COMMAND__OP_USES_REPORT, &m, on_outcome);
}

/* A disk that was rolled back may hold the file of an earlier orderly stop. */
static void note_rollback(struct use_reports *p)
{
    struct cluster_member member[LIMIT_MEMBERS];
    const unsigned count = cluster_members(p->a->cluster, member, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count && !p->rolled_back; i++) {
        if (member[i].self && member[i].rollback != REPLICA_ROLLBACK_NONE) {
            p->rolled_back = true;
            uses_lose(p->a->uses, clock_wall_s(p->a->clock));
        }
    }
}

static bool has_leader(const struct use_reports *p)
{
    struct replica_status raft = { 0 };
    cluster_replica_status(p->a->cluster, &raft);
    return raft.leader_id != 0;
}

static void on_round(uv_timer_t *timer)
{
    struct use_reports *p = timer->data;
    if (p->sending || !start_queue(p)) {
        return;
    }
    struct appliance *a = p->a;
    const uint64_t now_ms = clock_mono_ms(a->clock);
    note_rollback(p);
    if (appliance_state(a) != CORE_AUTHORIZED || !has_leader(p)) {
        return;
    }
    const unsigned queued = uses_queued(a->uses) + uses_callers_queued(a->uses);
    if (queued == 0 && uses_since(a->uses, NULL) == 0) {
        p->reported_s = clock_wall_s(a->clock);
        return;
    }
    if (queued < LIMIT_USES_REPORTED || p->failed) {
        if (p->charged_ms + LIMIT_USES_REPORT_MS > now_ms + BURST_MS) {
            return;
        }
        p->charged_ms = MAX(p->charged_ms, now_ms) + LIMIT_USES_REPORT_MS;
    }
    send_report(p);
}

enum err use_reports_open(struct appliance *a, struct use_reports **out)
{
    struct use_reports *p = calloc(1, sizeof *p);
    REQUIRE(p != NULL, ERR_NOMEM);
    p->a = a;
    settings_tls_path(a->settings, "uses", p->path, sizeof p->path);
    const enum err e = uses_file_take(a->uses, p->path);
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        log_warn("cannot read %s: %s; key uses before now count as unknown", p->path,
                 syserr_text(e));
    }
    if (e != ERR_OK && cluster_is_member(a->cluster)) {
        uses_lose(a->uses, clock_wall_s(a->clock));
    }
    p->timer.data = p;
    (void)uv_timer_init(a->loop, &p->timer); /* init and start cannot fail for a new timer */
    (void)uv_timer_start(&p->timer, on_round, LIMIT_USES_ROUND_MS, LIMIT_USES_ROUND_MS);
    *out = p;
    return ERR_OK;
}

bool use_reports_flush(struct use_reports *p)
{
    const uint64_t waited_ms = clock_mono_ms(p->a->clock) - p->a->stopping.begun_ms;
    if (waited_ms >= LIMIT_USES_STOP_MS || !start_queue(p) || !has_leader(p)) {
        return true;
    }
    if (!p->sending && uses_queued(p->a->uses) + uses_callers_queued(p->a->uses) > 0) {
        send_report(p);
    }
    return !p->sending;
}

void use_reports_save(struct use_reports *p)
{
    (void)uv_timer_stop(&p->timer);
    if (!start_queue(p)) {
        return;
    }
    const enum err e = uses_file_save(p->a->uses, p->path);
    if (e != ERR_OK) {
        log_warn("cannot write %s: %s; key uses before the next start will count as unknown",
                 p->path, syserr_text(e));
    }
}
