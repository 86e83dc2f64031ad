/* SPDX-License-Identifier: Apache-2.0 */
/* Drives the core operations KEY_INHERIT and PUBLIC_CHECK. */
#include "appliance/object/related.h"

#include <string.h>

#include "appliance/limits.h"
#include "appliance/request/condition.h"
#include "keyring/store/query.h"
#include "proto/approval.h"
#include "proto/key/restriction.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* Acts on a step's result: ERR_OK if a core call is pending, ERR_NOTFOUND if all are done. */
static void proceed(struct request *r, enum err e)
{
    if (e == ERR_NOTFOUND) {
        op_condition_propose(r);
    } else if (e != ERR_OK) {
        request_fail(r, e);
    }
}

/* -- inheriting guards in a new key version -- */

static enum err ask_inherit(struct request *r, const uint8_t *source_id, request_core_cb cb)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *record = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *source = NULL;
    const struct create_op *op = r->state;
    Ringkeep__ObjectCondition condition;
    (void)op_condition_of(r, &condition);
    TRY(store_view_open(r->a->store, &view));
    TRY(query_keyring(view, r->session.keyring_id, &keyring));
    if (condition.handle >= keyring->next_handle) {
        return ERR_CONFLICT; /* the handle is not assigned yet, so the core cannot check it */
    }
    TRY(query_object(view, r->session.keyring_id, condition.object_id.data, &record));
    if (record->handle != condition.handle) {
        return ERR_NOTFOUND; /* proposing yields a conflict, or an earlier attempt's outcome */
    }
    if (id_equal(condition.object_id.data, op->object[0].object_id) &&
        record->blob.len + op->object[0].blob.size > LIMIT_BLOB) {
        return ERR_NOTFOUND; /* too large for the request, and for the record of one version */
    }
    enum err e = ERR_NOTFOUND;
    if (source_id != NULL) {
        e = query_object(view, r->session.keyring_id, source_id, &source);
    }
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    const struct core_request q = {
        .command = CORE_KEY_INHERIT,
        .handle = r->session.handle,
        .number = source_id != NULL,
        .section = { buf_bytes(&op->object[op->heir].blob), wire_bytes(record->blob),
                     e == ERR_OK ? wire_bytes(source->blob) : bytes_of(NULL, 0) }
    };
    request_core(r, &q, cb);
    return ERR_OK;
}

static void on_source_id(struct request *r, enum err e, const struct core_reply *core);

static void on_inherited(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    if (e == ERR_OK && core->section[CORE_OUT(KEY_INHERIT, blob)].size > 0) {
        op->creates = false; /* the reply takes the attributes from the store */
        struct create_object *o = &op->object[op->heir];
        buf_clear(&o->attributes);
        buf_clear(&o->blob);
        e = buf_append(&o->blob, core->section[CORE_OUT(KEY_INHERIT, blob)], LIMIT_BLOB);
        if (e == ERR_OK && op->heir + 1 < op->count) { /* the public key shares the state */
            op->heir++;
            proceed(r, ask_inherit(r, NULL, on_source_id));
            return;
        }
    }
    proceed(r, e == ERR_OK ? ERR_NOTFOUND : e);
}

static void on_source_id(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        const struct bytes id = core->section[CORE_OUT(KEY_INHERIT, source_id)];
        if (id.size == ID_SIZE) {
            e = ask_inherit(r, id.data, on_inherited);
        } else {
            e = ERR_NOTFOUND;
        }
    }
    proceed(r, e);
}

static void on_record_visible(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    proceed(r, e == ERR_OK ? ask_inherit(r, NULL, on_source_id) : e);
}

/* -- checking a CU's public key for conflicts -- */

static void ask_public(struct request *r, struct bytes other, request_core_cb cb)
{
    const struct create_op *op = r->state;
    const struct core_request q = { .command = CORE_PUBLIC_CHECK,
                                    .handle = r->session.handle,
                                    .section = { buf_bytes(&op->object[0].blob), other } };
    request_core(r, &q, cb);
}

/* Finds the next object that may share the label or CKA_ID. Its handle is left in search.after. */
static enum err find_candidate(struct request *r, const struct store_view *view)
{
    struct create_op *op = r->state;
    while (op->search.attribute < SEARCH_ATTRIBUTES) {
        struct tags_query one = op->search.tags;
        struct tags_step step = { 0 };
        one.count[op->search.attribute == SEARCH_LABEL ? SEARCH_ID : SEARCH_LABEL] = 0;
        REQUIRE(op->search.steps++ < LIMIT_RELATED_STEPS, ERR_BUSY);
        enum err e = ERR_NOTFOUND;
        if (one.count[op->search.attribute] != 0) {
            e = tags_next(view, r->session.keyring_id, &one, op->search.after, &step);
        }
        op->search.after = e == ERR_OK ? step.handle : 0;
        if (e == ERR_NOTFOUND) {
            op->search.attribute++;
        } else if (e != ERR_OK || step.candidate) {
            return e;
        }
    }
    return ERR_NOTFOUND;
}

static enum err compare_next(struct request *r, request_core_cb cb)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    const struct create_op *op = r->state;
    struct bytes id;
    TRY(store_view_open(r->a->store, &view));
    TRY(find_candidate(r, view));
    const struct rows_key key =
        rows_key_number(bytes_of(r->session.keyring_id, ID_SIZE), op->search.after);
    if (store_get(view, STORE_HANDLES, rows_key_bytes(&key), &id) != ERR_OK || id.size != ID_SIZE ||
        query_object(view, r->session.keyring_id, id.data, &row) != ERR_OK) {
        return ERR_CORRUPT;
    }
    ask_public(r, wire_bytes(row->blob), cb);
    return ERR_OK;
}

static void on_compared(struct request *r, enum err e, const struct core_reply *core)
{
    (void)core;
    if (e == ERR_PROHIBITED) {
        r->advice = strdup("another key has this label or CKA_ID: choose others, or store the "
                           "public key as the KRCO");
    }
    proceed(r, e == ERR_OK ? compare_next(r, on_compared) : e);
}

static void on_keys_visible(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    on_compared(r, e, NULL);
}

static void on_tags(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    op->search.attribute = SEARCH_LABEL;
    for (unsigned i = SEARCH_LABEL; i <= SEARCH_ID && e == ERR_OK; i++) {
        const struct bytes tags =
            core->section[CORE_OUT(PUBLIC_CHECK, label_tags) + i - SEARCH_LABEL];
        if (tags.size <= sizeof op->search.tags.tag[i]) {
            e = ERR_OK;
        } else {
            e = ERR_PROTOCOL;
        }
        if (e == ERR_OK && tags.size > 0) {
            memcpy(op->search.tags.tag[i], tags.data, tags.size);
            op->search.tags.count[i] = (unsigned)(tags.size / SEARCH_TAG);
        }
    }
    if (e == ERR_OK) {
        request_await_confirmed(r, cluster_read_index, 0, on_keys_visible);
    } else {
        request_fail(r, e);
    }
}

/* Whether the write may complete the record of an adopted key, which only the core can tell. */
static bool replaces_stateless(const struct request *r, const Ringkeep__ObjectCondition *condition)
{
    const struct create_op *op = r->state;
    struct blob_header h;
    return r->type == FRAME_IMPORT && condition->handle != 0 &&
           blob_parse(buf_bytes(&op->object[0].blob), &h) == ERR_OK && h.mark != BLOB_PROTECTED &&
           h.use == 0;
}

void op_related_propose(struct request *r)
{
    const struct create_op *op = r->state;
    Ringkeep__ObjectCondition condition;
    if (op_condition_of(r, &condition) != NULL &&
        (!id_equal(condition.object_id.data, op->object[0].object_id) ||
         replaces_stateless(r, &condition))) {
        request_visible(r, op->origin.base_index, on_record_visible);
    } else if (r->type == FRAME_CREATE_PUBLIC && r->session.role == ROLE_CU) {
        ask_public(r, bytes_of(NULL, 0), on_tags);
    } else {
        op_condition_propose(r);
    }
}
