/* SPDX-License-Identifier: Apache-2.0 */
/* `audit read` and `audit heads`: any member's exported log in chunks, and the heads by which logs
 * are verified. Both first have members publish their heads and write their files, so that a log
 * and a head that are read one after the other agree. Loop thread. */
#include "appliance/audit/read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/audit/export/query.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "proto/audit/audit.h"
#include "proto/envelope.h"
#include "proto/state.h"
#include "sks/blob.h"

#include <command.pb-c.h>
#include <peer.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define POLL_MS 15u

/* -- refreshing heads ------------------------------------------------------------------------- */

struct outcomes {
    unsigned count;
    uint8_t member_id[LIMIT_MEMBERS][ID_SIZE];
    enum err result[LIMIT_MEMBERS];
};
struct refresh {
    struct admin_request *r;
    admin_cb next;
    struct outcomes *out; /* may be NULL */
    uint64_t deadline_ms;
    unsigned waiting;
    struct poll {
        struct refresh *all;
        uint64_t raft_id, ticket;
    } poll[LIMIT_MEMBERS];
};

static void release(struct refresh *f)
{
    struct admin_request *r = f->r;
    const admin_cb next = f->next;
    if (--f->waiting == 0) {
        free(f);
        task_extend(&r->task, LIMIT_REQUEST_MS);
        next(r);
    }
}

static void poll_member(void *arg);

static void on_polled(void *arg, enum err e, struct bytes packed)
{
    struct poll *p = arg;
    struct refresh *f = p->all;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (e == ERR_OK) {
        e = message_unpack_lenient(&ringkeep__audit_answer__descriptor, packed, &arena, &message);
    }
    const Ringkeep__AuditAnswer *answer = message;
    if (e == ERR_OK && answer->pending) {
        p->ticket = answer->ticket;
        if (clock_mono_ms(f->r->a->clock) >= f->deadline_ms) {
            e = ERR_TIMEOUT;
        } else {
            e = appliance_later(f->r->a, POLL_MS, poll_member, p);
        }
        if (e == ERR_OK) {
            return;
        }
    }
    if (f->out != NULL) {
        f->out->result[p - f->poll] = e;
    }
    release(f);
}

static void poll_member(void *arg)
{
    struct poll *p = arg;
    Ringkeep__AuditQuery q = RINGKEEP__AUDIT_QUERY__INIT;
    q.has_refresh = q.refresh = q.has_ticket = 1;
    q.ticket = p->ticket;
    audit_query_send(p->all->r->a, p->raft_id, &q, on_polled, p);
}

static uint64_t address_of(const struct cluster_member *m)
{
    if (m->self) {
        return 0;
    }
    return m->raft_id;
}

static void refresh(struct admin_request *r,
                    const struct cluster_member *members,
                    unsigned count,
                    struct outcomes *out,
                    admin_cb next)
{
    struct refresh *f = calloc(1, sizeof *f);
    if (f == NULL) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    *f = (struct refresh){ .r = r, .next = next, .out = out, .waiting = count + 1 };
    f->deadline_ms = clock_mono_ms(r->a->clock) + LIMIT_AUDIT_QUERY_MS;
    for (unsigned i = 0; i < count; i++) {
        f->poll[i] = (struct poll){ f, address_of(&members[i]), 0 };
        poll_member(&f->poll[i]);
    }
    release(f);
}

void admin_audit_refresh(struct admin_request *r, const struct cluster_member *m, admin_cb next)
{
    refresh(r, m, 1, NULL, next);
}

/* -- files in chunks -------------------------------------------------------------------------- */

static const char *read_error_text(enum err e)
{
    if (e == ERR_NOTFOUND) {
        return "this member has no such audit log file";
    }
    if (e == ERR_IO) {
        return "cannot read an audit log file";
    }
    return "not responding: start it, or read its files with --in";
}

static void on_chunk(void *arg, enum err e, struct bytes packed)
{
    struct admin_request *r = arg;
    const struct cluster_member *m = r->state;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    char text[LIMIT_NAME + SYSERR_TEXT + 4];
    if (e == ERR_OK) {
        e = message_unpack_lenient(&ringkeep__audit_answer__descriptor, packed, &arena, &message);
    }
    if (e != ERR_OK) {
        (void)snprintf(text, sizeof text, "%s: %s", m->name,
                       e == ERR_IO && m->self ? syserr_text(e) : read_error_text(e));
        admin_fail(r, e, text);
        return;
    }
    const Ringkeep__AuditAnswer *answer = message;
    admin_text(r, "member", m->name);
    admin_text(r, "file", answer->file == NULL ? "" : answer->file);
    admin_number(r, "offset", answer->offset);
    admin_data(r, "text", wire_bytes(answer->text));
    admin_done(r);
}

static void read_chunk(struct admin_request *r)
{
    Ringkeep__AuditQuery q = RINGKEEP__AUDIT_QUERY__INIT;
    const char *offset = admin_argument(r, "offset");
    q.file = (char *)(uintptr_t)admin_argument(r, "file"); /* packing only reads it */
    q.has_offset = 1;
    if (offset == NULL) {
        q.offset = 0;
    } else {
        q.offset = decimal_prefix(offset, NULL);
    }
    audit_query_send(r->a, address_of(r->state), &q, on_chunk, r);
}

/* Returns one chunk of a log. To continue, pass the `file` and `offset` of the previous reply. */
void admin_audit_read(struct admin_request *r)
{
    if (admin_argument(r, "object") != NULL) {
        admin_audit_purged(r);
        return;
    }
    struct cluster_member *m = admin_state(r, sizeof *m, NULL);
    if (m == NULL) {
        return;
    }
    if (admin_argument(r, "member") == NULL) {
        m->self = true;
        (void)snprintf(m->name, sizeof m->name, "%s", r->a->settings->name);
    } else if (!admin_find_member(r, m)) {
        return;
    }
    if (admin_argument(r, "file") == NULL) {
        admin_audit_refresh(r, m, read_chunk);
    } else {
        read_chunk(r);
    }
}

/* -- heads ------------------------------------------------------------------------------------ */

static void begin_row(struct admin_request *r,
                      const Ringkeep__MemberRow *m,
                      const uint8_t core[ID_SIZE],
                      const uint8_t identity[32])
{
    admin_row_begin(r);
    admin_text(r, "member", m == NULL ? state_log_text(STATE_LOG_OF_REMOVED) : m->name);
    admin_hex(r, "core", bytes_of(core, ID_SIZE));
    admin_hex(r, "identity", bytes_of(identity, 32));
}

static void put_head(struct admin_request *r, const struct audit_seal *s, const char *state)
{
    admin_hex(r, "log", bytes_of(s->log, ID_SIZE));
    admin_text(r, "state", state);
    admin_number(r, "count", s->count);
    admin_hex(r, "root", bytes_of(s->root, AUDIT_HASH));
    admin_text(r, "sealed", s->time);
}

static void put_freshness(struct admin_request *r, const uint8_t core[ID_SIZE])
{
    const struct outcomes *o = r->state;
    for (unsigned i = 0; i < o->count; i++) {
        if (memcmp(o->member_id[i], core, ID_SIZE) == 0) {
            admin_text(r, "refreshed", o->result[i] == ERR_OK ? "yes" : err_text(o->result[i]));
        }
    }
}

static void put_member(struct admin_request *r,
                       const struct blob_membership_row *core,
                       const Ringkeep__MemberRow *m)
{
    struct audit_seal s;
    begin_row(r, m, core->member_id, core->id_pub);
    if (m->has_audit_seal && audit_seal_read(wire_bytes(m->audit_seal), &s) == ERR_OK) {
        put_head(r, &s, state_log_text(STATE_LOG_OPEN));
    }
    put_freshness(r, core->member_id);
    admin_row_end(r);
    if (m->has_audit_ended && audit_seal_read(wire_bytes(m->audit_ended), &s) == ERR_OK) {
        begin_row(r, m, core->member_id, core->id_pub);
        put_head(r, &s, state_log_text(STATE_LOG_ENDED));
        admin_row_end(r);
    }
}

static void put_kept(struct admin_request *r,
                     const struct store_view *view,
                     const struct audit_kept *k)
{
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    struct audit_seal s = { .count = get_u64(k->count) };
    char name[sizeof k->member + 1] = "";
    const bool removed = query_member(view, k->core, &m) != ERR_OK;
    memcpy(s.log, k->log, ID_SIZE);
    memcpy(s.root, k->root, AUDIT_HASH);
    memcpy(s.time, k->time, sizeof k->time);
    memcpy(name, k->member, sizeof k->member);
    begin_row(r, removed ? NULL : m, k->core, k->identity);
    put_head(r, &s, state_log_text(STATE_LOG_ENDED));
    if (removed) {
        admin_text(r, "former_name", name);
    }
    admin_row_end(r);
}

static bool has_core(const struct audit_kept *kept, size_t count, const uint8_t core[ID_SIZE])
{
    for (size_t i = 0; i < count; i++) {
        if (memcmp(kept[i].core, core, ID_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

/* Lists the audit heads, including those of removed members, whose logs may still be verified. */
static void show_heads(struct admin_request *r)
{
    static const uint8_t no_member[8] = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff };
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct blob_membership_header header;
    if (!admin_view(r, &view, &cluster)) {
        return;
    }
    const struct bytes membership = wire_bytes(cluster->membership);
    const struct audit_kept *kept = (const void *)cluster->audit_kept.data;
    const size_t kept_count = cluster->audit_kept.len / sizeof *kept;
    if (blob_membership_parse(membership, &header) != ERR_OK) {
        admin_fail(r, ERR_CORRUPT, NULL);
        return;
    }
    for (unsigned i = 0; i < header.count; i++) {
        ROW_SCOPED Ringkeep__MemberRow *m = NULL;
        struct blob_membership_row core;
        blob_membership_row(membership, i, &core);
        if (query_member(view, core.member_id, &m) == ERR_OK) {
            put_member(r, &core, m);
        } else if (memcmp(core.member_id, no_member, sizeof no_member) != 0 &&
                   !envelope_is_recovery(core.member_id) &&
                   !has_core(kept, kept_count, core.member_id)) {
            begin_row(r, NULL, core.member_id, core.id_pub);
            admin_row_end(r);
        }
    }
    for (size_t i = 0; i < kept_count; i++) {
        put_kept(r, view, &kept[i]);
    }
    admin_done(r);
}

static void show_current_heads(struct admin_request *r)
{
    admin_read_barrier(r, show_heads);
}

/* With the argument `stored`, the members are not asked for newer heads. */
void admin_audit_heads(struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS] = { 0 };
    struct outcomes *o = admin_state(r, sizeof *o, NULL);
    if (o == NULL) {
        return;
    }
    if (admin_argument(r, "stored") == NULL) {
        o->count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    }
    for (unsigned i = 0; i < o->count; i++) {
        memcpy(o->member_id[i], members[i].member_id, ID_SIZE);
    }
    refresh(r, members, o->count, o, show_current_heads);
}
