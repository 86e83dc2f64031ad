/* SPDX-License-Identifier: Apache-2.0 */
/* Handles a module call. The core computes the result from the state that this member has. The
 * result is held back until a majority has committed the new state, on the condition that the old
 * one was current; or, if the state was only read, has confirmed it. Loop thread. */
#include <string.h>

#include "appliance/object/transfer.h"
#include "appliance/object/ref.h"
#include "appliance/request/current.h"
#include "appliance/request/dispatch.h"
#include "appliance/request/ops.h"
#include "keyring/store/query.h"
#include "proto/module.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define BACKOFF_MS 8u /* the maximum retry delay grows by this much per attempt */

struct call_op {
    uint8_t state_id[ID_SIZE];
    uint64_t revision; /* the state object's handle, or 0 if there is no state */
    unsigned attempts;
    struct buf output, reason, tags;
};

static void call_drop(void *state)
{
    struct call_op *op = state;
    buf_drop(&op->output);
    buf_drop(&op->reason);
    buf_drop(&op->tags);
}

static void release(struct request *r, struct bytes output, struct bytes reason)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    r->counts_uses = r->counts_uses && reason.size == 0;
    reply.has_data = 1;
    reply.data = wire_data(output);
    reply.has_module_reason = reason.size > 0;
    reply.module_reason = wire_data(reason);
    request_reply(r, &reply);
}

/* Retries the call after a random delay. The core accepts a request on a secure trusted channel
 * only once, so such a client must retry by itself. */
static void retry(struct request *r, enum err e, uint64_t index)
{
    struct call_op *op = r->state;
    uint16_t jitter = 0;
    (void)index;
    if (e != ERR_OK || r->session.stc || op->attempts == LIMIT_MODULE_ATTEMPTS) {
        request_fail(r, e != ERR_OK ? e : ERR_MODULE_RETRY);
        return;
    }
    random_fill(r->a->random, &jitter, sizeof jitter);
    request_later(r, jitter % (1 + BACKOFF_MS * op->attempts++), dispatch_again);
}

/* -- supplying the module's code to the core -- */

static void on_supplied(struct request *r, enum err e, const struct core_reply *core)
{
    (void)core;
    if (e == ERR_MODULE_ABSENT) {
        r->advice = strdup("the keyring no longer has the module's code: load the module again");
    }
    retry(r, e, 0);
}

static enum err supply(struct request *r, uint64_t tag)
{
    const Ringkeep__ModuleCall *m = r->message;
    STORE_VIEW_SCOPED *view = NULL;
    BUF_SCOPED blobs = { 0 };
    TRY(op_view(r, r->session.keyring_id, &view));
    for (unsigned i = 0; i < MODULE_CHUNKS; i++) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        uint8_t id[ID_SIZE];
        module_code_id(wire_bytes(m->name), tag, i, id);
        const enum err e = query_object(view, r->session.keyring_id, id, &row);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        TRY(buf_append(&blobs, wire_bytes(row->blob), LIMIT_MODULE_FILE));
    }
    const struct core_request q = { .command = CORE_MODULE_SUPPLY,
                                    .handle = r->session.handle,
                                    .number = tag,
                                    .section = { wire_bytes(m->name), buf_bytes(&blobs) } };
    request_core(r, &q, on_supplied);
    return ERR_OK;
}

/* -- confirming and committing the module's state -- */

/* *out stays NULL if there is no state yet. */
static enum err find_state(const struct request *r,
                           const struct store_view *view,
                           Ringkeep__ObjectRow **out)
{
    const struct call_op *op = r->state;
    const enum err e = query_object(view, r->session.keyring_id, op->state_id, out);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static void on_confirmed(struct request *r, enum err e, uint64_t index)
{
    const struct call_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    if (e == ERR_OK) {
        e = store_view_open(r->a->store, &view);
    }
    if (e == ERR_OK) {
        e = find_state(r, view, &row);
    }
    if (e == ERR_OK && op->revision == (row != NULL ? row->handle : 0)) {
        release(r, buf_bytes(&op->output), buf_bytes(&op->reason));
    } else {
        retry(r, e, index);
    }
}

static void on_committed(struct request *r, enum err e, const struct outcome *outcome)
{
    const struct call_op *op = r->state;
    if (outcome != NULL) {
        r->index = outcome->index;
    }
    if (e == ERR_OK) {
        release(r, buf_bytes(&op->output), buf_bytes(&op->reason));
    } else if (e == ERR_CONFLICT) {
        request_visible(r, r->index, retry);
    } else {
        request_fail(r, e);
    }
}

static void commit(struct request *r, struct bytes state)
{
    const struct call_op *op = r->state;
    Ringkeep__ObjectsCreate m = RINGKEEP__OBJECTS_CREATE__INIT;
    Ringkeep__ObjectCondition condition = RINGKEEP__OBJECT_CONDITION__INIT;
    Ringkeep__NewObject object = RINGKEEP__NEW_OBJECT__INIT, *objects = &object;
    struct command_origin origin = { 0 };
    condition.object_id = object.object_id = wire_array(op->state_id, ID_SIZE);
    condition.handle = op->revision;
    object.blob = wire_data(state);
    object.has_tags = 1;
    object.tags = wire_data(buf_bytes(&op->tags));
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.n_objects = 1;
    m.objects = &objects;
    m.condition = &condition;
    /* Each attempt has a new request id, so an earlier outcome cannot release this output. */
    request_origin(r, op->state_id, r->index, &origin);
    memcpy(origin.client, r->client->spki_hash, sizeof origin.client);
    request_propose(r, &origin, RINGKEEP__COMMAND__OP_OBJECTS_CREATE, &m, on_committed);
}

static void on_collected(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        commit(r, core->section[CORE_OUT(MODULE_COLLECT, state)]);
    } else {
        request_fail(r, e);
    }
}

static enum err write_state(struct request *r, const struct core_reply *core)
{
    struct call_op *op = r->state;
    const struct bytes state = core->section[CORE_OUT(MODULE_CALL, state)];
    TRY(buf_append(&op->tags, core->section[CORE_OUT(MODULE_CALL, tags)], LIMIT_MODULE_STATE_BLOB));
    if ((core->number & MODULE_CACHED_STATE) != 0) {
        const struct core_request q = { .command = CORE_MODULE_COLLECT,
                                        .handle = r->session.handle,
                                        .section = { state } };
        request_core(r, &q, on_collected);
    } else {
        commit(r, state);
    }
    return ERR_OK;
}

static enum err settle(struct request *r, const struct core_reply *core)
{
    struct call_op *op = r->state;
    const struct bytes output = core->section[CORE_OUT(MODULE_CALL, output)],
                       reason = core->section[CORE_OUT(MODULE_CALL, reason)];
    const bool writes = core->section[CORE_OUT(MODULE_CALL, state)].size > 0;
    if (!writes && (core->number & MODULE_READ_STATE) == 0) {
        release(r, output, reason);
        return ERR_OK;
    }
    call_drop(op);
    TRY(buf_append(&op->output, output, LIMIT_MODULE_DATA));
    TRY(buf_append(&op->reason, reason, LIMIT_MODULE_DATA));
    if (writes) {
        return write_state(r, core);
    }
    request_await_confirmed(r, cluster_read_index, 0, on_confirmed);
    return ERR_OK;
}

static void look_again(struct request *r)
{
    r->record_shown = false; /* the record may be newer now */
    dispatch_again(r);
}

static void on_result(struct request *r, enum err e, const struct core_reply *core)
{
    /* On a secure channel, the client repeats the call with FRAME_CONFIRM. */
    if (e == ERR_MODULE_ABSENT && !r->session.stc && current_confirms(r, look_again)) {
        return;
    }
    if (e == ERR_OK) {
        e = settle(r, core);
    } else if (e == ERR_MODULE_RETRY && core != NULL) {
        e = supply(r, core->number);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

/* -- the request -- */

struct key_refs {
    struct op_ref ref[LIMIT_MODULE_KEYS];
};

static void key_refs_drop(struct key_refs *keys)
{
    for (unsigned i = 0; i < LIMIT_MODULE_KEYS; i++) {
        op_ref_drop(&keys->ref[i]);
    }
}

static enum err call_core(struct request *r, struct call_op *op)
{
    const Ringkeep__ModuleCall *m = r->message;
    __attribute__((cleanup(key_refs_drop))) struct key_refs keys = { 0 };
    ROW_SCOPED Ringkeep__ObjectRow *state = NULL;
    struct core_request q = { .command = CORE_MODULE_CALL,
                              .handle = r->session.handle,
                              .number = m->output_max };
    const size_t count = m->key_ids.len / ID_SIZE;
    if (!module_is_name(wire_bytes(m->name)) || m->key_ids.len % ID_SIZE != 0 ||
        count > LIMIT_MODULE_KEYS) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < count; i++) {
        TRY(op_ref_stored(r, bytes_of(m->key_ids.data + i * ID_SIZE, ID_SIZE), &keys.ref[i]));
        q.section[CORE_IN(MODULE_CALL, key) + i] = keys.ref[i].blob;
    }
    module_state_id(wire_bytes(m->name), bytes_of(m->key_ids.data, count > 0 ? ID_SIZE : 0),
                    op->state_id);
    TRY(find_state(r, r->view, &state));
    op->revision = state != NULL ? state->handle : 0;
    if (state != NULL) {
        q.section[CORE_IN(MODULE_CALL, state)] = wire_bytes(state->blob);
    }
    q.section[CORE_IN(MODULE_CALL, authorization)] = wire_bytes(m->authorization);
    q.section[CORE_IN(MODULE_CALL, name)] = wire_bytes(m->name);
    q.section[CORE_IN(MODULE_CALL, input)] = wire_bytes(m->input);
    request_core(r, &q, on_result);
    return ERR_OK;
}

void op_module_call(struct request *r)
{
    if (!transfer_core_is_current(r)) { /* the keyring's record determines the module version */
        return;
    }
    struct call_op *op;
    if (r->state != NULL) {
        op = r->state;
    } else {
        op = request_state(r, sizeof *op, call_drop);
    }
    enum err e = ERR_OK;
    if (op != NULL) {
        e = call_core(r, op);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}
