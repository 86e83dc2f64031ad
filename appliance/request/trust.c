/* SPDX-License-Identifier: Apache-2.0 */
/* Commits one binding at a time, and dispatches the waiting request again after each. */
#include "appliance/request/trust.h"

#include <string.h>

#include "appliance/request/dispatch.h"
#include "appliance/state/record_edit.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* Like request_require, but starts over if the record has changed meanwhile. */
static bool may_continue(struct request *r, enum err e)
{
    if ((e == ERR_REFUSED || e == ERR_LAGGING) && !task_expired(&r->task)) {
        request_later(r, TASK_RETRY_MS, dispatch_again);
        return false;
    }
    return request_require(r, e);
}

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    if (request_require(r, e)) {
        dispatch_again(r);
    }
}

static void on_put(struct request *r, enum err e, const struct outcome *outcome)
{
    if (may_continue(r, e)) {
        request_visible(r, outcome->index, on_visible);
    }
}

static void on_bound(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    if (!may_continue(r, e) || !request_require(r, record_edit_take(r->edit, core))) {
        return;
    }
    new_record_put(&r->edit->record, &m);
    request_origin(r, r->session.keyring_id, r->index, &r->edit->origin);
    request_propose(r, &r->edit->origin, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put);
}

/* Reads the record first, so that the object is not older than the trust in it. */
static enum err ask_bind(struct request *r, const uint8_t id[ID_SIZE])
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct core_request q = { .command = CORE_TRUST_BIND, .handle = r->session.handle };
    TRY(record_edit_begin(r->a, r->session.keyring_id, &q, &r->edit));
    TRY(store_view_open(r->a->store, &view));
    r->index = store_view_index(view);
    const enum err e = query_object(view, r->session.keyring_id, id, &row);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        q.section[CORE_IN(TRUST_BIND, blob)] = wire_bytes(row->blob);
    }
    q.section[CORE_IN(TRUST_BIND, object_id)] = bytes_of(id, ID_SIZE);
    request_core(r, &q, on_bound);
    return ERR_OK;
}

static void on_listed(struct request *r, enum err e, const struct core_reply *core)
{
    uint8_t id[ID_SIZE];
    if (!may_continue(r, e)) {
        return;
    }
    const struct bytes unbound = core->section[CORE_OUT(TRUSTED_LIST, unbound)];
    if (unbound.size != ID_SIZE) {
        memcpy(r->client->all_bound.keyring_id, r->session.keyring_id, ID_SIZE);
        r->client->all_bound.version = r->trust_version;
        dispatch_again(r);
        return;
    }
    bytes_copy(id, unbound);
    e = ask_bind(r, id);
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

bool trust_passes(struct request *r, const struct store_view *view)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if ((ROLES_GENERATORS & UINT32_C(1) << r->session.role) == 0 || !dispatch_writes(r)) {
        return true;
    }
    if (!request_require(r, query_keyring(view, r->session.keyring_id, &row))) {
        return false;
    }
    if (r->client->all_bound.version == row->version &&
        id_equal(r->client->all_bound.keyring_id, r->session.keyring_id)) {
        return true;
    }
    const struct core_request q = { .command = CORE_TRUSTED_LIST,
                                    .handle = r->session.handle,
                                    .section = { wire_bytes(row->record) } };
    r->trust_version = row->version;
    request_core(r, &q, on_listed);
    return false;
}
