/* SPDX-License-Identifier: Apache-2.0 */
/* Publishes the head of this core's audit log to the other members. */
#include "appliance/audit/export/heads.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "appliance/audit/export/export.h"
#include "appliance/task/task.h"
#include "base/log.h"
#include "keyring/store/query.h"
#include "proto/audit/audit.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define RETRY_S 10u
#define SIGNED_MS 5000u /* between heads that are published because of recorded signatures */

struct audit_heads {
    struct appliance *a;
    struct task task;
    bool busy, closing;
    uint64_t due_ms, signed_due_ms;
    /* Refreshes are numbered; one is under way while started > finished. */
    uint64_t wanted, started, finished;
    enum err result;         /* result of the last refresh */
    uint64_t text_end;       /* the log's length after the last refresh */
    uint64_t flush_until_ms; /* deadline for the export to reach text_end */
};

static void begin_refresh(struct audit_heads *h);

/* Ends a run. Frees h if it is closing, and otherwise starts any queued refresh. */
static void end(struct audit_heads *h)
{
    h->busy = false;
    h->finished = h->started;
    if (h->closing) {
        free(h);
    } else if (h->wanted > h->started) {
        begin_refresh(h);
    }
}

static bool ask_status(struct audit_heads *h, core_reply_cb cb)
{
    const struct core_request q = { .command = CORE_AUDIT_STATUS };
    task_extend(&h->task, LIMIT_REQUEST_MS);
    return !h->closing && task_ask(&h->task, &q, cb, h) == ERR_OK;
}

static void on_length(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_heads *h = arg;
    struct audit_status status;
    if (e == ERR_OK &&
        audit_status_decode(reply->section[CORE_OUT(AUDIT_HEAD, seal)], &status) == ERR_OK) {
        h->text_end = status.to;
        h->flush_until_ms = clock_mono_ms(h->a->clock) + LIMIT_AUDIT_FLUSH_MS;
    }
    end(h);
}

/* Finishes a refresh or a periodic run. `e` is ERR_OK if the cluster now has the current head. */
static void published(struct audit_heads *h, enum err e)
{
    if (h->started > h->finished) {
        h->result = e;
        if (!ask_status(h, on_length)) {
            end(h);
        }
        return;
    }
    const uint64_t next_s = e == ERR_OK ? LIMIT_SIGNED_HEARTBEAT_S : RETRY_S;
    h->due_ms = clock_mono_ms(h->a->clock) + 1000 * next_s;
    end(h);
}

static void on_put(void *arg, enum err e, const struct outcome *outcome)
{
    if (e == ERR_OK && outcome != NULL) {
        e = outcome->error;
    }
    if (e != ERR_OK) {
        log_debug("cannot publish the audit log head: %s", err_text(e));
    }
    published(arg, e);
}

static void on_head(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_heads *h = arg;
    Ringkeep__AuditHead m = RINGKEEP__AUDIT_HEAD__INIT;
    uint8_t member[ID_SIZE];
    if (e == ERR_OK && !h->closing) {
        cluster_member_id(h->a->cluster, member);
        m.member_id = wire_array(member, sizeof member);
        m.seal = wire_data(reply->section[CORE_OUT(AUDIT_HEAD, seal)]);
        m.nodes = wire_data(reply->section[CORE_OUT(AUDIT_HEAD, subtrees)]);
        task_extend(&h->task, LIMIT_REQUEST_MS);
        e = task_send(&h->task, NULL, RINGKEEP__COMMAND__OP_AUDIT_HEAD, &m, on_put, h);
        if (e == ERR_OK) {
            return;
        }
    }
    published(h, e);
}

/* Reads the head that this member last published to the store, or zeros if there is none. */
static enum err read_known(const struct audit_heads *h,
                           const struct store_view *view,
                           struct audit_seal *out)
{
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    uint8_t member[ID_SIZE];
    cluster_member_id(h->a->cluster, member);
    TRY(query_member(view, member, &row));
    if (!row->has_audit_seal || audit_seal_read(wire_bytes(row->audit_seal), out) != ERR_OK) {
        memset(out, 0, sizeof *out);
    }
    return ERR_OK;
}

static enum err ask_head(struct audit_heads *h, const struct audit_seal *known)
{
    struct core_request q = { .command = CORE_AUDIT_HEAD, .number = known->count };
    if (!bytes_all_zero(bytes_of(known->log, ID_SIZE))) {
        q.section[CORE_IN(AUDIT_HEAD, log_id)] = bytes_of(known->log, ID_SIZE);
    }
    task_extend(&h->task, LIMIT_REQUEST_MS);
    return task_ask(&h->task, &q, on_head, h);
}

/* Until a head covers a signature's record, a rollback of this disk could remove it unnoticed. */
static bool lacks_signatures(const struct audit_heads *h, const struct audit_seal *known)
{
    const struct audit_status *core = &audit_export_status(h->a->audit)->core;
    return core->signed_to > (id_equal(core->log, known->log) ? known->count : 0);
}

void audit_heads_round(struct audit_heads *h, const struct store_view *view)
{
    struct audit_seal known;
    if (h == NULL || h->busy || read_known(h, view, &known) != ERR_OK) {
        return;
    }
    const uint64_t now_ms = clock_mono_ms(h->a->clock);
    if (now_ms >= h->due_ms) {
        h->busy = ask_head(h, &known) == ERR_OK;
    } else if (now_ms >= h->signed_due_ms && lacks_signatures(h, &known)) {
        h->signed_due_ms = now_ms + SIGNED_MS;
        (void)audit_heads_refresh(h);
    }
}

/* -- refreshing on request -- */

static enum err read_known_now(const struct audit_heads *h, struct audit_seal *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    REQUIRE(!h->closing, ERR_CANCELLED);
    TRY(store_view_open(h->a->store, &view));
    return read_known(h, view, out);
}

/* Publishes the head only if it has changed, so that repeated refreshes cause no Raft writes. */
static void on_status(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_heads *h = arg;
    struct audit_status status = { 0 };
    struct audit_seal known = { 0 };
    if (e == ERR_OK) {
        e = audit_status_decode(reply->section[CORE_OUT(AUDIT_STATUS, status)], &status);
    }
    if (e == ERR_OK) {
        e = read_known_now(h, &known);
    }
    if (e == ERR_OK &&
        (known.count != status.records || memcmp(known.log, status.log, ID_SIZE) != 0)) {
        e = ask_head(h, &known);
        if (e == ERR_OK) {
            return;
        }
    }
    published(h, e);
}

static void on_confirmed(void *arg, enum err e, uint64_t index)
{
    struct audit_heads *h = arg;
    (void)index;
    if (e != ERR_OK || !ask_status(h, on_status)) {
        published(h, e == ERR_OK ? ERR_BUSY : e);
    }
}

/* Starts a refresh with a read barrier, to avoid using a stale head. The core remembers only its
 * last few heads, and would mistake a forgotten one for a rollback of its own disk. */
static void begin_refresh(struct audit_heads *h)
{
    const enum err e = appliance_state_check(h->a, CORE_AUTHORIZED);
    h->busy = true;
    h->started++;
    if (e != ERR_OK) {
        published(h, e);
        return;
    }
    task_extend(&h->task, LIMIT_REQUEST_MS);
    task_await_confirmed(&h->task, cluster_read_index, 0, LIMIT_READ_BARRIER_MS, on_confirmed);
}

uint64_t audit_heads_refresh(struct audit_heads *h)
{
    const uint64_t ticket = h->started + 1;
    h->wanted = ticket;
    if (!h->busy) {
        begin_refresh(h);
    }
    return ticket;
}

/* Whether the exported files are readable up to text_end. */
static bool is_flushed(const struct audit_heads *h)
{
    const struct audit_export_status *f = audit_export_status(h->a->audit);
    struct stat st;
    return f->position >= h->text_end && stat(f->file, &st) == 0 &&
           (uint64_t)st.st_size == f->sealed_size;
}

bool audit_heads_refreshed(struct audit_heads *h, uint64_t ticket, enum err *result)
{
    /* a ticket from before a restart */
    if (ticket > h->wanted) {
        *result = ERR_CANCELLED;
    } else {
        *result = h->result;
    }
    if (ticket > h->finished) {
        return ticket > h->wanted;
    }
    if (clock_mono_ms(h->a->clock) >= h->flush_until_ms || is_flushed(h)) {
        return true;
    }
    audit_export_round(h->a->audit);
    return audit_export_status(h->a->audit)->problem != ERR_OK;
}

/* -- opening and closing -- */

enum err audit_heads_open(struct appliance *a, struct audit_heads **out)
{
    struct audit_heads *h = calloc(1, sizeof *h);
    if (h == NULL) {
        return ERR_NOMEM;
    }
    h->a = a;
    task_begin(&h->task, a, LIMIT_REQUEST_MS, h);
    *out = h;
    return ERR_OK;
}

void audit_heads_close(struct audit_heads *h)
{
    if (h != NULL && h->busy) {
        h->closing = true;
    } else {
        free(h);
    }
}
