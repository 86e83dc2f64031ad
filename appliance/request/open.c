/* SPDX-License-Identifier: Apache-2.0 */
/* Opens sessions, and handles the client request OPEN. Loop thread. */
#include "appliance/request/open.h"

#include "appliance/request/ops.h"
#include "appliance/rollover/rollover.h"
#include "keyring/store/query.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

enum err opening_begin(struct request *r,
                       const struct store_view *view,
                       struct opening *o,
                       request_core_cb cb)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    TRY(query_keyring(view, o->keyring_id, &keyring));
    const struct bytes spki = bytes_of(r->client->spki_hash, X509_SPKI_HASH);
    o->version = keyring->version;
    o->changed_index = keyring->changed_index;
    struct core_request q = { .command = CORE_OPEN_PUBLIC };
    if (o->ticket.size > 0) {
        q.command = CORE_OPEN;
        q.section[CORE_IN(OPEN, ticket)] = o->ticket;
        q.section[CORE_IN(OPEN, record)] = wire_bytes(keyring->record);
        q.section[CORE_IN(OPEN, client)] = spki;
        q.section[CORE_IN(OPEN, hello)] = o->stc;
        rollover_login(r->a, view, keyring, &q);
    } else {
        q.section[CORE_IN(OPEN_PUBLIC, record)] = wire_bytes(keyring->record);
        q.section[CORE_IN(OPEN_PUBLIC, client)] = spki;
    }
    request_core(r, &q, cb);
    return ERR_OK;
}

/* For a keyring's first session, marks the record as synced: no worker can have older policies. */
static void note_shown(struct request *r, const struct opening *o)
{
    struct session_keyring *k = sessions_keyring(r->a->sessions, o->keyring_id);
    if (k != NULL && k->sessions == 1 && k->strict_sync.version == 0) {
        k->strict_sync.version = o->version;
    }
}

/* Notes which client and password the new session has, for appliance/periodic/old_passwords.h. */
static void note_password(struct request *r, const struct opening *o, const struct core_reply *core)
{
    struct session_keyring *k = sessions_keyring(r->a->sessions, o->keyring_id);
    const struct bytes rotation = core->section[CORE_OUT(OPEN, rotation)];
    unsigned count = 0;
    if (k != NULL && sessions_user_handle(k) == core->number && rotation.size == sizeof(uint16_t)) {
        struct session_user *users = sessions_users(k, &count);
        memcpy(users[count - 1].client, r->client->spki_hash, X509_SPKI_HASH);
        users[count - 1].rotation = get_u16(rotation.data);
    }
}

enum err opening_end(struct request *r,
                     const struct opening *o,
                     const struct core_reply *core,
                     Ringkeep__Reply *reply)
{
    struct session_table *table = &r->client->sessions;
    unsigned role = ROLE_PUBLIC;
    if (o->ticket.size > 0) {
        const struct bytes named = core->section[CORE_OUT(OPEN, role)];
        role = named.size == 1 ? named.data[0] : ROLE_PUBLIC;
        if (role == ROLE_PUBLIC || role >= ROLE_COUNT) {
            return ERR_PROTOCOL;
        }
    }
    if (!server_live(r->client->conn)) {
        sessions_close_handle(r->a->sessions, core->number);
        return ERR_CANCELLED;
    }
    TRY(sessions_add(r->a->sessions, table, o->keyring_id, core->number, role, &reply->session));
    reply->has_session = 1;
    note_shown(r, o);
    note_password(r, o, core);
    reply->data = wire_data(core->section[CORE_OUT(OPEN, scope)]);
    reply->has_data = reply->data.len > 0;
    if (core->section[CORE_OUT(OPEN, accept)].size > 0) {
        table->rows[table->count - 1].stc = true; /* the new session */
        reply->has_stc = 1;
        reply->stc = wire_data(core->section[CORE_OUT(OPEN, accept)]);
    }
    return ERR_OK;
}

/* -- the request -- */

struct open_op {
    bool barrier_done;
    struct opening opening;
};

static void on_seen(struct request *r, enum err e, uint64_t index);

static void on_opened(struct request *r, enum err e, const struct core_reply *core)
{
    struct open_op *op = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (e == ERR_TICKET_LATE && !op->barrier_done) {
        op->barrier_done = true;
        request_await_confirmed(r, cluster_barrier, 0, on_seen);
        return;
    }
    if (request_require(r, e == ERR_OK ? opening_end(r, &op->opening, core, &reply) : e)) {
        request_reply(r, &reply);
    }
}

static void on_seen(struct request *r, enum err e, uint64_t index)
{
    struct open_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    (void)index;
    if (e == ERR_OK) {
        e = op_view(r, op->opening.keyring_id, &view);
    } else {
        e = ERR_TICKET_LATE;
    }
    if (e == ERR_OK) {
        e = opening_begin(r, view, &op->opening, on_opened);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

void op_open(struct request *r)
{
    const Ringkeep__Open *open = r->message;
    if (open->has_ticket && open->ticket.len != BLOB_TICKET_SIZE) {
        request_fail(r, ERR_MALFORMED);
        return;
    }
    struct open_op *op = request_state(r, sizeof *op, NULL);
    if (op == NULL) {
        return;
    }
    op->opening.ticket = wire_bytes(open->ticket);
    op->opening.stc = wire_bytes(open->stc);
    enum err e = wire_copy(open->keyring_id, op->opening.keyring_id, ID_SIZE);
    if (e == ERR_OK) {
        e = opening_begin(r, r->view, &op->opening, on_opened);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}
