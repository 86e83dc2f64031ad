/* SPDX-License-Identifier: Apache-2.0 */
/* Destroys objects and changes their attributes. For a change, the core seals a new generation of
 * the blob. Loop thread. */
#include <string.h>

#include "appliance/request/condition.h"
#include "appliance/request/create.h"
#include "appliance/request/destroy_check.h"
#include "appliance/object/ref.h"
#include "appliance/request/dispatch.h"
#include "base/os/os.h"
#include "keyring/store/query.h"
#include "proto/key/restriction.h"
#include "proto/stored/destroys.h"
#include "proto/envelope.h"
#include "proto/key/template.h"
#include "proto/module.h"
#include "proto/transaction.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

/* -- set attributes --------------------------------------------------------------------- */

static void on_resealed(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    struct blob_header h;
    if (e == ERR_OK) {
        e = op_create_take(op, core);
    }
    if (e == ERR_OK) {
        if (blob_parse(buf_bytes(&op->object[0].blob), &h) == ERR_OK) {
            e = ERR_OK;
        } else {
            e = ERR_PROTOCOL;
        }
    }
    if (!request_require(r, e)) {
        return;
    }
    Ringkeep__ObjectCondition condition;
    const bool is_record = h.generation == 1; /* RESTRICT has made a new revision of it */
    if (is_record != (op_condition_of(r, &condition) != NULL)) {
        request_fail(r, ERR_USAGE);
        return;
    }
    if (is_record) {
        op->creates = true;
        op_create_propose(r);
        return;
    }
    Ringkeep__ObjectUpdate m = RINGKEEP__OBJECT_UPDATE__INIT;
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.object_id = wire_array(op->object[0].object_id, ID_SIZE);
    m.blob = wire_data(buf_bytes(&op->object[0].blob));
    m.generation = h.generation;
    if (r->type == FRAME_KEY_ASSIGN) {
        m.has_forget_refused = m.forget_refused = 1;
    }
    m.has_tags = op->object[0].has_tags;
    m.tags = wire_array(op->object[0].tags, SEARCH_TAGS);
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_OBJECT_UPDATE, &m, op_create_outcome);
}

/* q is the core operation that seals the next generation of the stored object's blob. */
static void reseal(struct request *r, struct core_request *q)
{
    const struct create_op *op = r->state;
    OP_REF_SCOPED key = { 0 };
    if (!request_require(r, op_ref_stored(r, bytes_of(op->object[0].object_id, ID_SIZE), &key))) {
        return;
    }
    Ringkeep__ObjectCondition condition;
    const uint64_t handle = key.row != NULL ? key.row->handle : TRANSACTION_STAGED;
    if (op_condition_of(r, &condition) != NULL && condition.handle != handle) {
        request_fail(r, ERR_CONFLICT);
        return;
    }
    q->handle = r->session.handle;
    q->section[CORE_IN(SET_ATTRIBUTES, blob)] = key.blob;
    request_core(r, q, on_resealed);
}

static enum err parse(struct request *r, struct create_op *op)
{
    const Ringkeep__SetAttributes *m = r->message;
    if (!m->has_object_id || m->has_blob || m->write == NULL) {
        return ERR_MALFORMED;
    }
    REQUIRE(r->session.role != ROLE_CU, ERR_ROLE); /* it changes only session objects */
    if (r->type != FRAME_RESTRICT) {
        TRY(template_check(wire_bytes(m->template_)));
    }
    TRY(wire_copy(m->object_id, op->object[0].object_id, ID_SIZE));
    op->count = 1;
    const struct bytes chunks[] = { wire_bytes(m->object_id), wire_bytes(m->template_) };
    return op_create_origin(r, m->write, chunks, sizeof chunks / sizeof chunks[0], &op->origin);
}

/* Changes a session object. The new blob is returned to the client instead of being stored. */
static void change_session_object(struct request *r, struct create_op *op, struct core_request *q)
{
    const Ringkeep__SetAttributes *m = r->message;
    Ringkeep__KeyRef ref = RINGKEEP__KEY_REF__INIT;
    OP_REF_SCOPED key = { 0 };
    struct blob_header h;
    ref.has_blob = 1;
    ref.blob = m->blob;
    enum err e = ERR_MALFORMED;
    if (!m->has_object_id && m->write == NULL) {
        e = op_ref_open(r, &ref, &key);
    }
    if (e == ERR_OK) {
        e = blob_parse(key.blob, &h);
    }
    if (!request_require(r, e)) {
        return;
    }
    memcpy(op->object[0].object_id, h.object_id, ID_SIZE);
    op->count = 1;
    q->handle = r->session.handle;
    q->section[CORE_IN(SET_ATTRIBUTES, blob)] = key.blob;
    request_core(r, q, op_create_session_reply);
}

void op_set_attributes(struct request *r)
{
    const Ringkeep__SetAttributes *m = r->message;
    struct create_op *op = request_state(r, sizeof *op, op_create_drop);
    struct core_request q = { .command = CORE_SET_ATTRIBUTES };
    if (op == NULL) {
        return;
    }
    q.section[CORE_IN(SET_ATTRIBUTES, template)] = wire_bytes(m->template_);
    q.section[CORE_IN(SET_ATTRIBUTES, authorization)] = wire_bytes(m->authorization);
    if (m->has_blob) {
        change_session_object(r, op, &q);
        return;
    }
    if (!request_require(r, parse(r, op))) {
        return;
    }
    if (!op_create_remembered(r)) {
        reseal(r, &q);
    }
}

/* A named key's record needs its own revision as the write's condition. A key takes no condition.
 */
void op_restrict(struct request *r)
{
    const Ringkeep__SetAttributes *m = r->message;
    struct create_op *op = request_state(r, sizeof *op, op_create_drop);
    struct core_request q = { .command = CORE_RESTRICT };
    if (op == NULL || !request_require(r, parse(r, op))) {
        return;
    }
    if (m->template_.len == RESTRICTION_CHANGE_SIZE &&
        !request_require(r, op_require_key_rules(r))) {
        return;
    }
    q.section[CORE_IN(RESTRICT, change)] = wire_bytes(m->template_);
    if (!op_create_remembered(r)) {
        reseal(r, &q);
    }
}

/* -- a key's own authorization data -------------------------------------------------------- */

static enum err parse_assign(struct request *r, struct create_op *op)
{
    const Ringkeep__KeyAssign *m = r->message;
    TRY(wire_copy(m->object_id, op->object[0].object_id, ID_SIZE));
    op->count = 1;
    const struct bytes chunks[] = { wire_bytes(m->object_id) };
    return op_create_origin(r, m->write, chunks, sizeof chunks / sizeof chunks[0], &op->origin);
}

void op_key_assign(struct request *r)
{
    const Ringkeep__KeyAssign *m = r->message;
    struct create_op *op = request_state(r, sizeof *op, op_create_drop);
    struct core_request q = { .command = CORE_KEY_AUTH, .number = ENVELOPE_KEY_ASSIGN };
    if (op == NULL) {
        return;
    }
    q.section[CORE_IN(KEY_AUTH, challenge)] = wire_bytes(m->challenge);
    q.section[CORE_IN(KEY_AUTH, envelope)] = wire_bytes(m->envelope);
    q.section[CORE_IN(KEY_AUTH, authorization)] = wire_bytes(m->authorization);
    if (!request_require(r, parse_assign(r, op))) {
        return;
    }
    if (!op_create_remembered(r)) {
        reseal(r, &q);
    }
}

/* -- destroy ------------------------------------------------------------------------------- */

struct destroy_op {
    uint8_t object_id[ID_SIZE];
    uint64_t handle;     /* unless 0, no other object that takes the id meanwhile is destroyed */
    uint64_t generation; /* unless 0, that of the blob which the core has checked */
    struct command_origin origin;
};

static void on_destroyed(struct request *r, enum err e, const struct outcome *outcome)
{
    const struct destroy_op *op = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (outcome != NULL) {
        r->index = outcome->index;
        r->only_destroys = true;
    }
    if (!request_require(r, e)) {
        return;
    }
    catalogue_drop_object(r->a->catalogue, r->session.keyring_id, op->object_id);
    request_reply(r, &reply);
}

/* Proposes the destruction. `check` is the DESTROY_CHECK reply, or NULL if the object is absent. */
static void propose_destroy(struct request *r, const struct core_reply *check)
{
    const struct destroy_op *op = r->state;
    Ringkeep__ObjectDestroy m = RINGKEEP__OBJECT_DESTROY__INIT;
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.object_id = wire_array(op->object_id, ID_SIZE);
    Ringkeep__ObjectCondition condition;
    m.condition = op_condition_of(r, &condition);
    if (op->handle != 0) {
        condition.object_id = m.object_id;
        condition.handle = op->handle;
        m.condition = &condition;
    }
    if (check != NULL) {
        m.has_destroys = 1;
        m.destroys = (uint32_t)check->number;
        m.destroyer = wire_data(check->section[CORE_OUT(DESTROY_CHECK, destroyer)]);
        m.has_destroyer = m.destroyer.len > 0;
    }
    if (check != NULL && cluster_version(r->a->cluster) >= COMMAND_WITH_DELETED_SPACE) {
        const struct bytes ties = check->section[CORE_OUT(DESTROY_CHECK, ties)];
        m.has_at_us = 1;
        m.at_us = os_clock_ns(OS_CLOCK_WALL) / 1000u; /* the clock of the core's generations */
        m.has_spared = 1;
        m.spared = ties.size > 0 && ties.data[0] != 0;
        m.has_ties = ties.size > 1;
        if (m.has_ties) {
            m.ties = wire_array(ties.data + 1, ties.size - 1);
        }
    }
    m.generation = op->generation;
    m.has_generation =
        m.generation != 0 && cluster_version(r->a->cluster) >= COMMAND_WITH_KEY_RULES;
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_OBJECT_DESTROY, &m, on_destroyed);
}

/* Proceeds if the core permits the destruction, as it does for an object that it cannot open. */
static void on_checked(struct request *r, enum err e, const struct core_reply *core)
{
    if (!request_require(r, e)) {
        return;
    }
    propose_destroy(r, core);
}

void op_destroy(struct request *r)
{
    const Ringkeep__Destroy *m = r->message;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    enum err found = ERR_MALFORMED;
    if (m->object_id.len == ID_SIZE) {
        found = query_object(r->view, r->session.keyring_id, m->object_id.data, &row);
    }
    if (found == ERR_NOTFOUND &&
        !r->confirmed) { /* this member may lag, and an existing object needs the core's check */
        dispatch_confirm(r);
        return;
    }
    struct destroy_op *op = request_state(r, sizeof *op, NULL);
    if (op == NULL) {
        return;
    }
    const struct bytes chunk = wire_bytes(m->object_id);
    enum err e = wire_copy(m->object_id, op->object_id, ID_SIZE);
    if (e == ERR_OK) {
        /* Refuse module ids here: the core cannot check a state object still being created. */
        if (module_owns_id(op->object_id)) {
            e = ERR_PROHIBITED;
        } else {
            e = op_create_origin(r, m->write, &chunk, 1, &op->origin);
        }
    }
    if (!request_require(r, e)) {
        return;
    }
    if (found == ERR_NOTFOUND) {
        propose_destroy(r, NULL); /* yields an earlier attempt's outcome, or ERR_NOTFOUND */
        return;
    }
    if (found != ERR_OK) {
        request_fail(r, found); /* never destroy an existing object without the core's check */
        return;
    }
    struct core_request q = { .command = CORE_DESTROY_CHECK,
                              .handle = r->session.handle,
                              .section = { wire_bytes(row->blob) } };
    struct blob_header h;
    r->has_state = blob_mark(wire_bytes(row->blob)) != BLOB_UNMARKED;
    if (m->by_settings) {
        q.number = CORE_DESTROY_BY_SETTINGS;
    } else if (blob_parse(wire_bytes(row->blob), &h) == ERR_OK) {
        op->generation = h.generation;
    }
    q.section[CORE_IN(DESTROY_CHECK, authorization)] = wire_bytes(m->authorization);
    request_destroy_check(r, &q, bytes_of(NULL, 0), on_checked);
}

static enum err check_superseded(struct request *r, struct destroy_op *op)
{
    const Ringkeep__Supersede *m = r->message;
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    OP_REF_SCOPED successor = { 0 };
    const struct bytes chunk = wire_bytes(m->object_id);
    REQUIRE(m->successor_id.len == ID_SIZE, ERR_MALFORMED);
    TRY(wire_copy(m->object_id, op->object_id, ID_SIZE));
    TRY(op_create_origin(r, m->write, &chunk, 1, &op->origin));
    TRY(query_object(r->view, r->session.keyring_id, op->object_id, &old));
    TRY(op_ref_stored(r, wire_bytes(m->successor_id), &successor));
    op->handle = old->handle;
    const struct core_request q = { .command = CORE_SUPERSEDE_CHECK,
                                    .handle = r->session.handle,
                                    .section = { wire_bytes(old->blob), successor.blob } };
    request_core(r, &q, on_checked);
    return ERR_OK;
}

void op_supersede(struct request *r)
{
    struct destroy_op *op = request_state(r, sizeof *op, NULL);
    if (op == NULL) {
        return;
    }
    const enum err e = check_superseded(r, op);
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}
