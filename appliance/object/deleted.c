/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, undeletes and purges the destroyed objects that are in their grace period. Loop thread. */
#include "keyring/store/deleted_space.h"

#include <sys/param.h>

#include "appliance/limits.h"
#include "appliance/request/create.h"
#include "proto/key/container.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

/* -- list -- */

struct page {
    Ringkeep__DeletedInfo info[LIMIT_DELETED_ROWS], *pointer[LIMIT_DELETED_ROWS];
    size_t count;
    uint64_t cursor;
    bool more;
    struct buf blobs;
};

static void drop_page(void *state)
{
    buf_drop(&((struct page *)state)->blobs);
}

static enum err add_row(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    struct page *p = arg;
    const struct bytes blob = wire_bytes(row->object->blob);
    p->more = p->count == LIMIT_DELETED_ROWS ||
              p->blobs.size + sizeof(uint32_t) + blob.size > LIMIT_DELETED_PAGE;
    REQUIRE(!p->more, ERR_FULL);
    Ringkeep__DeletedInfo *info = &p->info[p->count];
    p->pointer[p->count++] = info;
    ringkeep__deleted_info__init(info);
    info->number = p->cursor;
    info->handle = deleted_order_of(row->object);
    info->deleted_s = row->deleted_s;
    info->until_s = row->until_s;
    info->together = row->together;
    info->has_together = row->together != 0;
    return container_list_add(&p->blobs, blob);
}

static void on_described(struct request *r, enum err e, const struct core_reply *core)
{
    struct page *p = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (!request_require(r, e)) {
        return;
    }
    reply.n_deleted = p->count;
    reply.deleted = p->pointer;
    reply.has_more = reply.has_data = 1;
    reply.more = p->more;
    reply.data = wire_data(core->section[CORE_OUT(DELETED_LIST, objects)]);
    request_reply(r, &reply);
}

static enum err stop_at_first(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    (void)arg, (void)row;
    return ERR_EXISTS;
}

/* Finds the number from which to list, or UINT64_MAX if the request needs no object. */
static enum err find_first(const struct request *r, uint64_t *out)
{
    const Ringkeep__Deleted *m = r->message;
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    enum err e = ERR_OK;
    REQUIRE(m->if_ids.len % ID_SIZE == 0, ERR_MALFORMED);
    for (size_t at = 0; at < m->if_ids.len && e == ERR_OK; at += ID_SIZE) {
        e = deleted_each_with_id(r->view, r->session.keyring_id, m->if_ids.data + at, stop_at_first,
                                 NULL);
    }
    REQUIRE(e == ERR_OK || e == ERR_EXISTS || e == ERR_RELEASE, e);
    *out = m->has_if_ids && e == ERR_OK ? UINT64_MAX : m->first;
    if (m->has_recent) {
        TRY(query_keyring(r->view, r->session.keyring_id, &k));
        *out = MAX(*out, k->next_handle - MIN(k->next_handle, m->recent));
    }
    return ERR_OK;
}

void op_deleted(struct request *r)
{
    struct page *p = request_state(r, sizeof *p, drop_page);
    if (p == NULL || !request_require(r, find_first(r, &p->cursor))) {
        return;
    }
    const enum err e = deleted_each(r->view, r->session.keyring_id, &p->cursor, add_row, p);
    if (!p->more && !request_require(r, e)) {
        return;
    }
    const struct core_request q = { .command = CORE_DELETED_LIST,
                                    .handle = r->session.handle,
                                    .section = { buf_bytes(&p->blobs) } };
    request_core(r, &q, on_described);
}

/* -- undelete and purge -- */

struct target {
    uint64_t number;
    struct bytes object_id;
    const Ringkeep__Write *write;
};

/* A restored keyring uses numbers again, so the id must agree too. */
static enum err load(const struct request *r,
                     const struct target *t,
                     Ringkeep__DeletedObjectRow **out)
{
    struct blob_header h;
    TRY(deleted_get(r->view, r->session.keyring_id, t->number, out));
    TRY(blob_parse(wire_bytes((*out)->object->blob), &h));
    REQUIRE(bytes_equal(t->object_id, bytes_of(h.object_id, ID_SIZE)), ERR_NOTFOUND);
    return ERR_OK;
}

/* Shows the object to the core, unless an earlier attempt has an outcome. */
static void ask_core(struct request *r, struct target t, struct core_request q, request_core_cb cb)
{
    ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
    struct create_op *op = r->state;
    uint8_t number[8];
    put_u64(number, t.number);
    const struct bytes chunks[] = { t.object_id, bytes_of(number, sizeof number) };
    if (!request_require(r, op_create_origin(r, t.write, chunks, 2, &op->origin)) ||
        op_create_remembered(r) || !request_require(r, load(r, &t, &row))) {
        return;
    }
    q.handle = r->session.handle;
    q.section[CORE_IN(UNDELETE, blob)] = wire_bytes(row->object->blob);
    request_core(r, &q, cb);
}

static void on_resealed(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    Ringkeep__ObjectUndelete m = RINGKEEP__OBJECT_UNDELETE__INIT;
    Ringkeep__NewObject object = RINGKEEP__NEW_OBJECT__INIT;
    if (!request_require(r, e) || !request_require(r, op_create_take(op, core)) ||
        !request_require(r, op_create_check_abilities(r, op->needs))) {
        return;
    }
    object.object_id = wire_array(op->object[0].object_id, ID_SIZE);
    object.blob = wire_data(buf_bytes(&op->object[0].blob));
    object.has_tags = op->object[0].has_tags;
    object.tags = wire_array(op->object[0].tags, SEARCH_TAGS);
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.number = ((const Ringkeep__Undelete *)r->message)->number;
    m.object = &object;
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_OBJECT_UNDELETE, &m, op_create_outcome);
}

void op_undelete(struct request *r)
{
    const Ringkeep__Undelete *m = r->message;
    struct create_op *op = request_state(r, sizeof *op, op_create_drop);
    struct core_request q = { .command = CORE_UNDELETE };
    if (op == NULL || !request_require(r, wire_copy(m->new_id, op->object[0].object_id, ID_SIZE))) {
        return;
    }
    op->count = 1;
    q.section[CORE_IN(UNDELETE, min_state)] = wire_bytes(m->min_state);
    q.section[CORE_IN(UNDELETE, template)] = wire_bytes(m->template_);
    ask_core(r, (struct target){ m->number, wire_bytes(m->object_id), m->write }, q, on_resealed);
}

static void on_checked(struct request *r, enum err e, const struct core_reply *core)
{
    const struct create_op *op = r->state;
    Ringkeep__ObjectsPurge m = RINGKEEP__OBJECTS_PURGE__INIT;
    const Ringkeep__Purge *asked = r->message;
    uint64_t number = asked->number;
    (void)core;
    if (!request_require(r, e)) {
        return;
    }
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.n_numbers = 1;
    m.numbers = &number;
    m.now = 1;
    m.has_lineage = asked->has_lineage && cluster_version(r->a->cluster) >= COMMAND_WITH_PURGES;
    m.lineage = asked->lineage;
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_OBJECTS_PURGE, &m, op_create_outcome);
}

void op_purge(struct request *r)
{
    const Ringkeep__Purge *m = r->message;
    /* A secure channel seals the core's call, and its names are never logged. */
    const struct core_request q = { .command = CORE_PURGE_CHECK,
                                    .number = m->has_lineage && !m->has_stc ? 1 : 0 };
    if (request_state(r, sizeof(struct create_op), op_create_drop) != NULL) {
        ask_core(r, (struct target){ m->number, wire_bytes(m->object_id), m->write }, q,
                 on_checked);
    }
}
