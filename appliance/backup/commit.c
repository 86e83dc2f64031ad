/* SPDX-License-Identifier: Apache-2.0 */
/* Collects resealed objects for a live keyring, and writes them in one command. Loop thread. */
#include <stdlib.h>
#include <string.h>

#include "appliance/backup/restore.h"
#include "proto/transaction.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct pending {
    struct blob_header header;
    Ringkeep__NewObject object, *objects;
    Ringkeep__ObjectCondition condition;
    union {
        Ringkeep__ObjectRestore restore;
        Ringkeep__ObjectsCreate create;
        Ringkeep__ObjectUpdate update;
    } message;
    Ringkeep__ObjectStep step;
};

struct restore_commit {
    struct pending pending[LIMIT_TRANSACTION_OBJECTS];
    Ringkeep__ObjectStep *steps[LIMIT_TRANSACTION_OBJECTS];
    Ringkeep__ObjectGuard guard[LIMIT_TRANSACTION_OBJECTS], *guards[LIMIT_TRANSACTION_OBJECTS];
    uint8_t guarded[LIMIT_TRANSACTION_OBJECTS][ID_SIZE];
    size_t count, guard_count, used;
    restore_committed_cb *cb;
    uint8_t blobs[LIMIT_COMMAND];
};

enum err restore_commit_open(struct restore *x)
{
    x->reseal.commit = calloc(1, sizeof *x->reseal.commit);
    REQUIRE(x->reseal.commit != NULL, ERR_NOMEM);
    return ERR_OK;
}

bool restore_commit_is_empty(const struct restore *x)
{
    return x->reseal.commit->count == 0;
}

/* -- collecting -- */

static void describe_addition(const struct restore *x, struct pending *p)
{
    Ringkeep__ObjectRestore *m = p->step.restore = &p->message.restore;
    p->step.kind_case = RINGKEEP__OBJECT_STEP__KIND_RESTORE;
    ringkeep__object_restore__init(m);
    m->keyring_id = wire_array(x->source_id, ID_SIZE);
    m->object = &p->object;
    m->has_failed = x->reseal.failed > 0;
    m->failed = x->reseal.failed;
    m->has_destroyed_s = restore_destroyed_at(x, p->header.object_id, &m->destroyed_s);
}

static void describe_replacement(const struct restore *x, struct pending *p)
{
    Ringkeep__ObjectsCreate *m = p->step.create = &p->message.create;
    p->step.kind_case = RINGKEEP__OBJECT_STEP__KIND_CREATE;
    ringkeep__objects_create__init(m);
    ringkeep__object_condition__init(&p->condition);
    p->condition.object_id = p->object.object_id;
    p->condition.handle = x->reseal.handle;
    p->objects = &p->object;
    m->keyring_id = wire_array(x->source_id, ID_SIZE);
    m->n_objects = 1;
    m->objects = &p->objects;
    m->condition = &p->condition;
}

static void describe_update(const struct restore *x, struct pending *p)
{
    Ringkeep__ObjectUpdate *m = p->step.update = &p->message.update;
    p->step.kind_case = RINGKEEP__OBJECT_STEP__KIND_UPDATE;
    ringkeep__object_update__init(m);
    m->keyring_id = wire_array(x->source_id, ID_SIZE);
    m->object_id = p->object.object_id;
    m->blob = p->object.blob;
    m->generation = p->header.generation;
}

enum err restore_commit_add(struct restore *x, struct bytes blob)
{
    struct restore_commit *c = x->reseal.commit;
    REQUIRE(c->count < LIMIT_TRANSACTION_OBJECTS && blob.size <= sizeof c->blobs - c->used,
            ERR_TOO_LARGE);
    struct pending *p = &c->pending[c->count];
    TRY(blob_parse(blob, &p->header));
    memcpy(x->reseal.id, p->header.object_id, ID_SIZE);
    bytes_copy(c->blobs + c->used, blob);
    ringkeep__object_step__init(&p->step);
    ringkeep__new_object__init(&p->object);
    p->object.object_id = wire_array(p->header.object_id, ID_SIZE);
    p->object.blob = wire_array(c->blobs + c->used, blob.size);
    if (x->reseal.handle == 0) {
        describe_addition(x, p);
    } else if (p->header.generation == 1) { /* only a record starts again */
        describe_replacement(x, p);
    } else {
        describe_update(x, p);
    }
    c->used += blob.size;
    c->steps[c->count++] = &p->step;
    return ERR_OK;
}

static enum err add_guard(struct restore_commit *c,
                          const uint8_t id[ID_SIZE],
                          uint64_t handle,
                          uint64_t generation)
{
    REQUIRE(c->guard_count < LIMIT_TRANSACTION_OBJECTS, ERR_TOO_LARGE);
    Ringkeep__ObjectGuard *g = &c->guard[c->guard_count];
    ringkeep__object_guard__init(g);
    memcpy(c->guarded[c->guard_count], id, ID_SIZE);
    g->object_id = wire_array(c->guarded[c->guard_count], ID_SIZE);
    g->handle = handle;
    g->generation = generation;
    c->guards[c->guard_count++] = g;
    return ERR_OK;
}

enum err restore_commit_require(struct restore *x, const uint8_t id[ID_SIZE])
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    TRY(restore_find_live(x, id, &row));
    REQUIRE(row != NULL, ERR_CONFLICT);
    TRY(blob_parse(wire_bytes(row->blob), &h));
    return add_guard(x->reseal.commit, id, row->handle, h.generation);
}

enum err restore_commit_require_record(struct restore *x,
                                       const uint8_t id[ID_SIZE],
                                       uint64_t revision)
{
    return add_guard(x->reseal.commit, id, revision, 1);
}

/* -- writing -- */

static void finish(struct restore *x, enum err e, uint64_t handle)
{
    struct restore_commit *c = x->reseal.commit;
    for (size_t i = 0; i < c->count && e == ERR_OK; i++) {
        if (c->steps[i]->kind_case == RINGKEEP__OBJECT_STEP__KIND_RESTORE) {
            x->reseal.restored++;
        }
    }
    c->count = c->guard_count = c->used = 0;
    x->lost = 0;
    c->cb(x, e, handle);
}

/* Every blob has its own nonce, so an equal one is from the attempt whose reply was lost. */
static void on_visible(void *arg, enum err e, uint64_t index)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct restore *x = arg;
    const struct pending *p = x->reseal.commit->pending;
    (void)index;
    if (e == ERR_OK) {
        e = restore_find_live(x, p->header.object_id, &row);
    }
    if (row != NULL && bytes_equal(wire_bytes(row->blob), wire_bytes(p->object.blob))) {
        finish(x, ERR_OK, row->handle);
    } else {
        finish(x, e == ERR_OK ? ERR_CONFLICT : e, 0);
    }
}

static void propose(void *arg);

static void on_written(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = arg;
    if (outcome != NULL) {
        x->last_index = outcome->index;
        e = outcome->error;
    }
    if (restore_retry_write(x, e, propose)) {
        return;
    }
    if (e != ERR_EXISTS && e != ERR_CONFLICT && e != ERR_REFUSED) {
        finish(x, e, outcome != NULL ? outcome->number : 0);
    } else if (x->lost == 0 || cluster_wait_visible(x->b->a->cluster, x->last_index, LIMIT_CALL_MS,
                                                    on_visible, x) != ERR_OK) {
        finish(x, ERR_CONFLICT, 0);
    }
}

static void propose(void *arg)
{
    struct restore *x = arg;
    struct restore_commit *c = x->reseal.commit;
    struct task *t = &x->b->task;
    Ringkeep__ObjectsChange m = RINGKEEP__OBJECTS_CHANGE__INIT;
    enum err e;
    task_extend(t, LIMIT_CALL_MS);
    if (c->count == 1 && c->guard_count == 0) { /* a step has the number of its command */
        e = task_send(t, NULL, (unsigned)c->steps[0]->kind_case, &c->pending->message, on_written,
                      x);
    } else {
        m.keyring_id = wire_array(x->source_id, ID_SIZE);
        m.n_guards = c->guard_count;
        m.guards = c->guards;
        m.n_steps = c->count;
        m.steps = c->steps;
        e = task_send(t, NULL, RINGKEEP__COMMAND__OP_OBJECTS_CHANGE, &m, on_written, x);
    }
    if (e != ERR_OK && !restore_retry_write(x, e, propose)) {
        restore_object_failed(x, e);
    }
}

void restore_commit(struct restore *x, restore_committed_cb *cb)
{
    x->reseal.commit->cb = cb;
    propose(x);
}
