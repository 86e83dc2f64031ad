/* SPDX-License-Identifier: Apache-2.0 */
/* Drives the core operations KMIP_RECORD_CHECK and DESTROY_CHECK. */
#include "appliance/request/destroy_check.h"

#include <stdlib.h>
#include <string.h>

#include "appliance/request/staging.h"
#include "keyring/store/query.h"
#include "proto/stored/kmip_state.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct destroy_check {
    struct core_request last; /* the DESTROY_CHECK, whose blob is the copy below */
    request_core_cb cb;
    struct bytes successor;
    uint8_t owner[ID_SIZE];
    uint8_t blob[];
};

static void finish(struct request *r, enum err e)
{
    if (e == ERR_KEY_PROTECTED && r->advice == NULL) {
        r->advice = strdup("this is the KMIP name or state of a protected key; the KRCO can lift "
                           "the protection with 'ringkeep key config' and --deletion allow");
    }
    if (request_require(r, e)) {
        request_core(r, &r->destroy_check->last, r->destroy_check->cb);
    }
}

/* Copies an object as the request's transaction would leave it, and guards it there. Leaves *out
 * empty if there is no such object. */
static enum err read_blob(const struct request *r, const uint8_t id[ID_SIZE], struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    TRY(store_view_open(r->a->store, &view));
    if (r->transaction != 0) {
        struct open_transaction *t = NULL;
        struct staged_object *o = NULL;
        TRY(staging_find(r, &t));
        TRY(staging_guard(t, view, bytes_of(id, ID_SIZE), &o));
        if (o->written) {
            return buf_append(out, bytes_of(t->command.data + o->at, o->size), LIMIT_BLOB);
        }
    }
    const enum err e = query_object(view, r->session.keyring_id, id, &row);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return buf_append(out, wire_bytes(row->blob), LIMIT_BLOB);
}

static enum err read_protection(const struct request *r, const uint8_t id[ID_SIZE], bool *out)
{
    BUF_SCOPED blob = { 0 };
    TRY(read_blob(r, id, &blob));
    *out = blob_mark(buf_bytes(&blob)) == BLOB_PROTECTED;
    return ERR_OK;
}

static void on_judged(struct request *r, enum err e, const struct core_reply *core)
{
    bool allowed = true;
    if (e == ERR_OK && core->section[CORE_OUT(KMIP_RECORD_CHECK, object_id)].size == ID_SIZE) {
        e = read_protection(r, core->section[CORE_OUT(KMIP_RECORD_CHECK, object_id)].data,
                            &allowed);
    }
    finish(r, allowed ? e : ERR_KEY_PROTECTED);
}

static enum err ask_for_judgment(struct request *r)
{
    BUF_SCOPED state = { 0 };
    const struct destroy_check *x = r->destroy_check;
    const struct bytes blob = x->last.section[CORE_IN(DESTROY_CHECK, blob)];
    struct blob_header h;
    uint8_t state_id[ID_SIZE];
    kmip_state_id(x->owner, state_id);
    TRY(blob_parse(blob, &h));
    if (!id_equal(h.object_id, state_id)) {
        TRY(read_blob(r, state_id, &state));
    }
    const struct core_request q = { .command = CORE_KMIP_RECORD_CHECK,
                                    .handle = r->session.handle,
                                    .number = 1,
                                    .section = { blob, x->successor, buf_bytes(&state) } };
    request_core(r, &q, on_judged);
    return ERR_OK;
}

static void on_current(struct request *r, enum err e, uint64_t index)
{
    bool is_protected = false;
    (void)index;
    if (e == ERR_OK) {
        e = read_protection(r, r->destroy_check->owner, &is_protected);
    }
    if (e == ERR_OK && is_protected) {
        e = ask_for_judgment(r);
        if (e == ERR_OK) {
            return;
        }
    }
    finish(r, e);
}

/* This member may not have applied the protection yet. A transaction's guards catch that. */
static void on_owner(struct request *r, enum err e, const struct core_reply *core)
{
    if (e != ERR_OK || core->section[CORE_OUT(KMIP_RECORD_CHECK, object_id)].size != ID_SIZE) {
        finish(r, e);
        return;
    }
    bytes_copy(r->destroy_check->owner, core->section[CORE_OUT(KMIP_RECORD_CHECK, object_id)]);
    if (r->transaction != 0) {
        on_current(r, ERR_OK, 0);
    } else {
        request_await_confirmed(r, cluster_read_index, 0, on_current);
    }
}

/* A KMIP record is private, and has no sealed state of its own. */
static bool may_be_kmip_record(struct bytes blob)
{
    struct blob_header h;
    return blob_parse(blob, &h) == ERR_OK && h.kind == BLOB_TOKEN && h.mark == BLOB_UNMARKED;
}

void request_destroy_check(struct request *r,
                           const struct core_request *q,
                           struct bytes successor,
                           request_core_cb cb)
{
    const struct bytes blob = q->section[CORE_IN(DESTROY_CHECK, blob)];
    if (!may_be_kmip_record(blob)) {
        request_core(r, q, cb);
        return;
    }
    free(r->destroy_check);
    struct destroy_check *x = r->destroy_check = malloc(sizeof *x + blob.size);
    if (x == NULL) {
        request_fail(r, ERR_NOMEM);
        return;
    }
    *x = (struct destroy_check){ .last = *q, .cb = cb, .successor = successor };
    bytes_copy(x->blob, blob);
    x->last.section[CORE_IN(DESTROY_CHECK, blob)] = bytes_of(x->blob, blob.size);
    const struct core_request first = { .command = CORE_KMIP_RECORD_CHECK,
                                        .handle = r->session.handle,
                                        .section = { blob } };
    request_core(r, &first, on_owner);
}
