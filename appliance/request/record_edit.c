/* SPDX-License-Identifier: Apache-2.0 */
/* Commits a keyring record that the core edited for a client. */
#include "appliance/request/record_edit.h"

#include "appliance/request/create.h"
#include "appliance/request/strict.h"
#include "appliance/state/record_edit.h"

#include <command.pb-c.h>

static void finish_with(struct request *r, enum err e, const struct core_reply *core)
{
    struct record_edit *x = r->edit;
    r->edit = NULL;
    ((request_core_cb)x->done)(r, e, core);
    record_edit_free(&x);
}

static void finish(struct request *r)
{
    finish_with(r, ERR_OK, &r->edit->reply);
}

/* The change is committed whatever the core answers: it may have seen a newer record already. */
static void on_seen(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        strict_note_seen(r, core);
    }
    request_later(r, LIMIT_KEY_CHECK_MS, finish);
}

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    if (e != ERR_OK) {
        finish_with(r, e, NULL);
        return;
    }
    const struct core_request q = record_edit_seen(r->edit);
    r->index = index;
    request_core(r, &q, on_seen);
}

static void on_put(struct request *r, enum err e, const struct outcome *outcome)
{
    if (e != ERR_OK || outcome == NULL) {
        finish_with(r, e != ERR_OK ? e : ERR_UNKNOWN_OUTCOME, NULL);
        return;
    }
    request_visible(r, outcome->index, on_visible);
}

static void on_edited(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    if (e == ERR_OK) {
        e = record_edit_take(r->edit, core);
    }
    if (e != ERR_OK || r->edit->record.sealed.size == 0) {
        finish_with(r, e, core);
        return;
    }
    new_record_put(&r->edit->record, &m);
    request_propose(r, &r->edit->origin, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put);
}

void request_record_edit(struct request *r,
                         const void *write,
                         const struct core_request *q,
                         request_core_cb cb)
{
    struct core_request filled = *q;
    struct outcome known;
    bool found = false;
    uint8_t what[12]; /* identifies the request; omits envelopes, which differ between retries */
    put_u32(what, q->command);
    put_u64(what + 4, q->number);
    const struct bytes chunk = bytes_of(what, sizeof what);
    enum err e = ERR_MALFORMED;
    if (write != NULL) {
        e = record_edit_begin(r->a, r->session.keyring_id, &filled, &r->edit);
    }
    if (e == ERR_OK) {
        e = op_create_origin(r, write, &chunk, 1, &r->edit->origin);
    }
    if (e == ERR_OK) {
        e = op_create_find(r, &r->edit->origin, &known, &found);
    }
    if (e != ERR_OK) {
        record_edit_free(&r->edit);
        cb(r, e, NULL);
        return;
    }
    r->edit->done = (void (*)(void))cb;
    if (found) {
        request_settle_remembered(r, &known, on_put);
        return;
    }
    filled.handle = r->session.handle;
    request_core(r, &filled, on_edited);
}
