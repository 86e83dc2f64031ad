/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the uses of a keyring's keys, from this member's memory and from the store. Loop thread. */
#include "appliance/state/uses.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "appliance/object/ref.h"
#include "appliance/object/watched.h"
#include "appliance/limits.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/last_use.h"
#include "proto/policy.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define ROWS 512u
#define CLIENT_ROWS (USE_CLIENTS + 1) /* that may follow a row, with `by_client` */

_Static_assert(USE_CLIENTS_ASKED * 2 * (1 + CLIENT_ROWS) <= ROWS, "the answer fits one reply");

struct uses_op {
    const struct request *r;
    bool by_client;
    unsigned records; /* how many records of memory or the store fit the reply */
    Ringkeep__Reply reply;
    Ringkeep__UsesKnown known;
    uint8_t gaps[USE_GAPS * USE_GAP_SIZE];
    struct use use[ROWS];
    struct listed {
        Ringkeep__UsesRow row;
        uint8_t object_id[ID_SIZE];
        char client[LIMIT_NAME + 1], refused_client[LIMIT_NAME + 1];
        char caller[STATEMENT_CALLER], caller_client[LIMIT_NAME + 1];
    } listed[ROWS];
    Ringkeep__UsesRow *pointer[ROWS];
    uint8_t named[DIGEST_SIZE]; /* the client that was looked up last, and its name */
    char *name;
};

static struct listed *add_row(struct uses_op *op, const uint8_t object_id[ID_SIZE])
{
    struct listed *l = &op->listed[op->reply.n_uses];
    op->pointer[op->reply.n_uses++] = &l->row;
    ringkeep__uses_row__init(&l->row);
    memcpy(l->object_id, object_id, ID_SIZE);
    l->row.object_id = wire_array(l->object_id, ID_SIZE);
    return l;
}

/* Returns the name, which may be in `space`, or NULL. */
static char *name_client(struct uses_op *op, struct bytes hash, char space[LIMIT_NAME + 1])
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    if (hash.size != DIGEST_SIZE || op->reply.uses_known == NULL) {
        return NULL;
    }
    if (op->name == NULL || memcmp(hash.data, op->named, DIGEST_SIZE) != 0) {
        (void)hex_from(hash, space);
        if (rows_get_client(op->r->view, hash, &client) == ERR_OK) {
            (void)snprintf(space, LIMIT_NAME + 1, "%s", client->name);
        }
        memcpy(op->named, hash.data, DIGEST_SIZE);
        op->name = space;
    }
    return op->name;
}

static void put_event(
    struct uses_op *op, struct listed *l, unsigned kind, uint64_t at_s, struct bytes client)
{
    if (kind == LAST_USE_SERVED) {
        l->row.last_s = at_s;
        l->row.client = name_client(op, client, l->client);
    } else if (kind == LAST_USE_REFUSED) {
        l->row.has_refused_s = at_s != 0;
        l->row.refused_s = at_s;
        l->row.refused_client = name_client(op, client, l->refused_client);
    } else {
        l->row.has_fetched_s = at_s != 0;
        l->row.fetched_s = at_s;
    }
}

static void add_clients(struct uses_op *op, const uint8_t *object_id, const struct use_clients *c)
{
    if (!op->by_client || c == NULL) {
        return;
    }
    for (unsigned i = 0; i < c->count; i++) {
        put_event(op, add_row(op, object_id), LAST_USE_SERVED, c->client[i].last_s,
                  bytes_of(c->client[i].hash, DIGEST_SIZE));
    }
    if (c->more_s != 0) {
        add_row(op, object_id)->row.last_s = c->more_s;
    }
}

static void put_recent(struct uses_op *op, struct listed *l, const struct use *use)
{
    l->row.count += use->count;
    put_event(op, l, use_kind_of(use->handle), use->last_s, bytes_of(use->client, DIGEST_SIZE));
    add_clients(op, use->object_id, uses_clients(op->r->a->uses, use));
}

static enum err add_stored(struct uses_op *op, const uint8_t object_id[ID_SIZE], uint64_t handle)
{
    ROW_SCOPED Ringkeep__LastUseRow *stored = NULL;
    TRY(last_use_get(op->r->view, op->r->session.keyring_id, handle, &stored));
    if (stored != NULL) {
        struct use_clients clients = { 0 };
        struct listed *l = add_row(op, object_id);
        l->row.has_since_s = l->row.has_created = 1;
        l->row.since_s = stored->since_s;
        l->row.created = stored->created;
        put_event(op, l, LAST_USE_SERVED, stored->last_s, wire_bytes(stored->client));
        put_event(op, l, LAST_USE_REFUSED, stored->refused_s, wire_bytes(stored->refused_client));
        put_event(op, l, LAST_USE_FETCHED, stored->fetched_s, bytes_of(NULL, 0));
        if (stored->caller != NULL) {
            (void)snprintf(l->caller, sizeof l->caller, "%s", stored->caller);
            l->row.caller = l->caller;
            l->row.has_caller_s = 1;
            l->row.caller_s = stored->caller_s;
            l->row.caller_client =
                name_client(op, wire_bytes(stored->caller_client), l->caller_client);
        }
        REQUIRE(use_clients_decode(wire_bytes(stored->clients), &clients), ERR_CORRUPT);
        add_clients(op, object_id, &clients);
    }
    return ERR_OK;
}

/* A restored key has its old id and a new handle, so the uses of a destroyed one are left out. */
static enum err list_recent(struct uses_op *op, const Ringkeep__Uses *m)
{
    const struct uses_filter filter = { op->r->session.keyring_id, !m->last_uses };
    unsigned from = m->after;
    const unsigned count = uses_copy(op->r->a->uses, filter, op->use, op->records, &from);
    for (unsigned i = 0; i < count; i++) {
        const struct rows_key key =
            rows_key_number(bytes_of(filter.keyring_id, ID_SIZE), use_object_of(op->use[i].handle));
        const enum err e = rows_exist(op->r->view, STORE_HANDLES, rows_key_bytes(&key));
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (e == ERR_OK) {
            put_recent(op, add_row(op, op->use[i].object_id), &op->use[i]);
        }
    }
    op->reply.has_after = from != 0;
    op->reply.after = from;
    return ERR_OK;
}

static enum err list_stored(struct uses_op *op, uint64_t after)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes keyring_id = bytes_of(op->r->session.keyring_id, ID_SIZE);
    const struct rows_key from = rows_key_number(keyring_id, after + 1);
    TRY(store_cursor_open(op->r->view, STORE_HANDLES, keyring_id, rows_key_bytes(&from), &cursor));
    for (unsigned i = 0; i < op->records; i++) {
        struct bytes key, object_id;
        const enum err e = store_cursor_next(cursor, &key, &object_id);
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        TRY(e);
        REQUIRE(key.size == from.size && object_id.size == ID_SIZE, ERR_CORRUPT);
        op->known.stored_after = rows_get_be64(key.data + ID_SIZE);
        TRY(add_stored(op, object_id.data, op->known.stored_after));
    }
    op->known.has_stored_after = 1;
    return ERR_OK;
}

static enum err add_object(struct uses_op *op, const uint8_t object_id[ID_SIZE], uint64_t handle)
{
    struct listed *l = NULL;
    TRY(add_stored(op, object_id, handle));
    for (unsigned kind = 0; kind < LAST_USE_KINDS; kind++) {
        const struct use *use =
            uses_find(op->r->a->uses, op->r->session.keyring_id, use_handle(handle, kind));
        if (use == NULL) {
            continue;
        }
        if (l == NULL) {
            l = add_row(op, use->object_id);
        }
        put_recent(op, l, use);
    }
    return ERR_OK;
}

struct absent_objects {
    struct uses_op *op;
    const uint8_t *id[ROWS / 2];
    unsigned count, visited;
};

/* Ends the visit with ERR_FULL. */
static enum err add_deleted(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    struct absent_objects *a = arg;
    struct blob_header h;
    REQUIRE(a->visited++ < LIMIT_DELETION_SURVEY &&
                a->op->reply.n_uses + 2ul * (ROWS / a->op->records) <= ROWS,
            ERR_FULL);
    TRY(blob_parse(wire_bytes(row->object->blob), &h));
    for (unsigned i = 0; i < a->count; i++) {
        if (memcmp(a->id[i], h.object_id, ID_SIZE) == 0) {
            return add_object(a->op, h.object_id, row->object->handle);
        }
    }
    return ERR_OK;
}

/* An id that no live object has may be that of an object in its grace period. */
static enum err list_chosen(struct uses_op *op, struct bytes ids)
{
    const uint8_t *keyring_id = op->r->session.keyring_id;
    struct absent_objects absent = { .op = op };
    uint64_t cursor = 0;
    REQUIRE(ids.size % ID_SIZE == 0 && ids.size / ID_SIZE <= op->records / 2, ERR_MALFORMED);
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
        const enum err e = query_object(op->r->view, keyring_id, ids.data + at, &object);
        if (e == ERR_NOTFOUND) {
            absent.id[absent.count++] = ids.data + at;
            continue;
        }
        TRY(e);
        TRY(add_object(op, ids.data + at, object->handle));
    }
    enum err e = ERR_OK;
    for (unsigned i = 0; i < absent.count && e == ERR_OK; i++) {
        e = deleted_each_with_id(op->r->view, keyring_id, absent.id[i], add_deleted, &absent);
    }
    if (e == ERR_RELEASE) {
        e = deleted_each(op->r->view, keyring_id, &cursor, add_deleted, &absent);
    }
    return e == ERR_FULL ? ERR_OK : e;
}

static enum err count_member(void *arg, struct bytes member_id, const Ringkeep__MemberRow *row)
{
    struct uses_op *op = arg;
    uint8_t own[ID_SIZE];
    (void)row;
    cluster_member_id(op->r->a->cluster, own);
    if (bytes_equal(member_id, bytes_of(own, ID_SIZE))) {
        op->known.member = op->known.members;
    }
    op->known.members++;
    return ERR_OK;
}

/* own_s ends a loss of this member that the store does not show yet. */
static enum err describe_gaps(struct uses_op *op, uint64_t own_s)
{
    const struct request *r = op->r;
    struct use_gaps gaps = { 0 };
    uint8_t own[ID_SIZE];
    uint64_t from_s = 0;
    const enum err e = last_use_refusals_since(r->view, &op->known.refusals_s);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    TRY(last_use_gaps(r->view, &gaps));
    if (own_s != 0) {
        cluster_member_id(r->a->cluster, own);
        /* A keyring that overflowed the queue has no bounded gap. */
        if (own_s == uses_since(r->a->uses, NULL)) {
            TRY(last_use_reported(r->view, bytes_of(own, ID_SIZE), &from_s));
        }
        use_gaps_add(&gaps, MIN(from_s, own_s - 1), own_s);
    }
    op->known.has_refusals_s = op->known.has_gaps = 1;
    op->known.gaps = wire_data(use_gaps_encode(&gaps, op->gaps));
    return ERR_OK;
}

/* Until the cluster stores uses, nothing shows when a key arrived or a member left. */
static enum err describe_known(struct uses_op *op)
{
    const struct request *r = op->r;
    const uint64_t own_s = uses_since(r->a->uses, r->session.keyring_id);
    struct last_use_period stored = { UINT64_MAX, UINT64_MAX };
    const enum err e = last_use_since(r->view, r->session.keyring_id, &stored);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    ringkeep__uses_known__init(&op->known);
    op->known.since_s = MAX(own_s, stored.since_s);
    op->known.has_begun_s = 1;
    op->known.begun_s = stored.begun_s;
    op->known.now_s = clock_wall_s(r->a->clock);
    op->known.counted = r->counts_uses;
    op->known.caller = op->by_client ? r->client->name : NULL;
    op->reply.uses_known = &op->known;
    /* The member's row of a keyring's loss stays after the store has it. */
    const uint64_t unstored_s = own_s > stored.begun_s ? own_s : 0;
    TRY(describe_gaps(op, unstored_s));
    return query_each_member(r->view, bytes_of(NULL, 0), count_member, op);
}

static enum err list(struct uses_op *op, const Ringkeep__Uses *m)
{
    ringkeep__reply__init(&op->reply);
    op->reply.uses = op->pointer;
    op->by_client = m->last_uses && m->by_client;
    op->records = op->by_client ? ROWS / (1 + CLIENT_ROWS) : ROWS;
    if (m->last_uses) {
        TRY(describe_known(op));
    }
    if (m->has_object_ids) {
        return list_chosen(op, wire_bytes(m->object_ids));
    }
    if (m->has_stored_after) {
        return list_stored(op, m->stored_after);
    }
    return list_recent(op, m);
}

/* Records what a client has done with a key without a core. */
static void take_note(struct request *r, unsigned kind, struct bytes object_id)
{
    OP_REF_SCOPED key = { 0 };
    r->use_kind = kind;
    request_reply_empty(r, op_ref_stored(r, object_id, &key), NULL);
}

static void queue_caller(struct request *r, const struct caller_use *named)
{
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    if (query_object(r->view, r->session.keyring_id, named->object, &object) != ERR_OK) {
        return;
    }
    struct use_caller *c = uses_callers_append(r->a->uses);
    c->use = (struct use){ .handle = object->handle,
                           .last_s = MIN(get_u64(named->at_s), clock_wall_s(r->a->clock)) };
    memcpy(c->use.keyring_id, r->session.keyring_id, ID_SIZE);
    memcpy(c->use.client, r->client->spki_hash, DIGEST_SIZE);
    memcpy(c->name, named->caller, sizeof c->name);
    statement_clean_text(c->name, sizeof c->name);
}

/* A full queue is no error, because clients avoid a member that fails. */
static void take_callers(struct request *r, struct bytes list)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    const struct caller_use *named = (const void *)list.data;
    const size_t count = list.size / sizeof *named;
    if (!request_require(r, list.size % sizeof *named == 0 ? ERR_OK : ERR_MALFORMED)) {
        return;
    }
    if (r->a->uses != NULL && cluster_version(r->a->cluster) >= COMMAND_WITH_USE_CALLERS) {
        reply.has_after = uses_callers_queued(r->a->uses) + count > USE_CALLERS;
        for (size_t i = 0; i < count && !reply.has_after; i++) {
            queue_caller(r, &named[i]);
        }
    }
    request_reply(r, &reply);
}

void op_uses(struct request *r)
{
    const Ringkeep__Uses *m = r->message;
    if (m->gateway || m->has_schedule || m->has_schedules_after) {
        op_watch(r);
        return;
    }
    if (m->has_callers) {
        take_callers(r, wire_bytes(m->callers));
        return;
    }
    if (m->has_used) {
        take_note(r, LAST_USE_SERVED, wire_bytes(m->used));
        return;
    }
    if (m->has_refused) {
        take_note(r, LAST_USE_REFUSED, wire_bytes(m->refused));
        return;
    }
    if (m->has_fetched) {
        take_note(r, LAST_USE_FETCHED, wire_bytes(m->fetched));
        return;
    }
    if ((!r->counts_uses && !m->last_uses) || r->a->uses == NULL) {
        r->denial = policy_denial(POLICY_OF_KEYRING, POLICY_COUNT_USES);
        request_fail(r, ERR_POLICY);
        return;
    }
    struct uses_op *op = request_state(r, sizeof *op, NULL);
    if (op == NULL) {
        return;
    }
    op->r = r;
    if (request_require(r, list(op, m))) {
        request_reply(r, &op->reply);
    }
}
