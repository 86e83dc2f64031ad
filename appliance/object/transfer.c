/* SPDX-License-Identifier: Apache-2.0 */
/* Handles BLOB and CLONE. Each step is one call of the core, which enforces roles and policies. */
#include "appliance/object/transfer.h"

#include "appliance/object/ref.h"
#include "appliance/object/session_copy.h"
#include "appliance/request/dispatch.h"
#include "appliance/request/record_edit.h"
#include "appliance/request/strict.h"
#include "keyring/store/query.h"
#include "proto/transfer.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

/* ERR_REFUSED means that the core already has a newer record, so the request can proceed. */
static void on_record_seen(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        strict_note_seen(r, core);
    } else if (e != ERR_REFUSED) {
        request_fail(r, e);
        return;
    }
    r->record_shown = true;
    dispatch_again(r);
}

bool transfer_core_is_current(struct request *r)
{
    const struct session_keyring *k = sessions_keyring(r->a->sessions, r->session.keyring_id);
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!request_require(r, query_keyring(r->view, r->session.keyring_id, &row))) {
        return false;
    }
    if (r->record_shown || (k != NULL && k->strict_sync.version >= row->version)) {
        return true;
    }
    const struct core_request q = { .command = CORE_RECORD_SEEN,
                                    .section = { wire_bytes(row->record) } };
    request_core(r, &q, on_record_seen);
    return false;
}

bool transfer_key_is_ready(struct request *r, const void *key)
{
    const Ringkeep__KeyRef *ref = key;
    return ref == NULL || !ref->has_blob || !container_is(wire_bytes(ref->blob)) ||
           transfer_core_is_current(r);
}

/* Collects the objects' blobs. An extraction must fit entirely; cloning takes what fits. */
static enum err gather(struct request *r, struct buf *blobs)
{
    const Ringkeep__Transfer *m = r->message;
    struct container_load load = { 0 };
    for (size_t i = 0; i < m->n_objects; i++) {
        OP_REF_SCOPED ref = { 0 };
        struct blob_header h;
        TRY(op_ref_open(r, m->objects[i], &ref));
        TRY(blob_parse(ref.blob, &h));
        if (!container_load_add(&load, h.len_a, h.len_k)) {
            REQUIRE(m->step == CONTAINER_SEND && i > 0, ERR_BLOB_SIZE);
            return ERR_OK;
        }
        TRY(container_list_add(blobs, ref.blob));
    }
    return ERR_OK;
}

static void call_core(struct request *r, const struct transfer_step *step)
{
    const Ringkeep__Transfer *m = r->message;
    BUF_SCOPED blobs = { 0 };
    OP_REF_SCOPED stored = { 0 };
    struct bytes data = wire_bytes(m->data);
    struct core_request q = { .command = step->command,
                              .handle = r->session.handle,
                              .number = m->step };
    enum err e = ERR_OK;
    if (step->effect == TRANSFER_PACKS) {
        e = gather(r, &blobs);
    } else if (m->step == CONTAINER_RECEIVE) {
        e = op_copy_find_cloned(r, data, &stored);
        q.section[CORE_IN(DOMAIN_RECEIVE, stored)] = stored.blob;
    } else if (m->step == CONTAINER_UNLOCK) {
        e = op_copy_resolve_masked(r, data, &stored);
        data = stored.blob;
    }
    if (!request_require(r, e)) {
        return;
    }
    q.section[CORE_IN(BLOB_EXTRACT, blobs)] = buf_bytes(&blobs);
    if (step->data < CORE_SECTIONS) {
        q.section[step->data] = data;
    }
    if (m->has_choices && step->effect == TRANSFER_UNPACKS) {
        q.section[CORE_IN(BLOB_INSERT, choices)] = wire_bytes(m->choices);
    }
    if (m->has_envelope) {
        q.section[CORE_IN(BLOB_INSERT, challenge)] = wire_bytes(m->challenge);
        q.section[CORE_IN(BLOB_INSERT, envelope)] = wire_bytes(m->envelope);
    }
    if (step->effect == TRANSFER_EDITS) {
        request_record_edit(r, m->write, &q, request_reply_empty);
    } else {
        request_core(r, &q,
                     step->effect == TRANSFER_UNPACKS ? transfer_insert : request_reply_data);
    }
}

void op_transfer(struct request *r)
{
    const Ringkeep__Transfer *m = r->message;
    const struct transfer_step *step = transfer_step_find(m->step);
    if (step == NULL || step->frame != r->type) {
        request_fail(r, ERR_MALFORMED);
    } else if (step->confirmed && !r->confirmed) {
        dispatch_confirm(r);
    } else if (transfer_core_is_current(r)) {
        call_core(r, step);
    }
}
