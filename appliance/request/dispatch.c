/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a client's frame against ops.def and calls its handler. The reply does not distinguish
 * what is absent from what the client may not access. Loop thread. */
#include "appliance/request/dispatch.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/request/current.h"
#include "appliance/request/ops.h"
#include "appliance/request/security.h"
#include "appliance/request/staging.h"
#include "appliance/request/strict.h"
#include "appliance/request/trust.h"
#include "appliance/state/counts.h"
#include "appliance/state/refused_clients.h"
#include "appliance/state/stopping.h"
#include "keyring/store/query.h"

#include <admin.pb-c.h>
#include <client.pb-c.h>
#include <peer.pb-c.h>

#include "proto/wire.h"
#include "proto/version.h"

static const ProtobufCMessageDescriptor *const descriptors[] = {
#define FRAME(number, name, message) [number] = &ringkeep__##message##__descriptor,
#include "proto/table/frame.def"
#undef FRAME
};

/* -- reading common message fields by name -- */

static const void *field(const struct request *r, const char *name, ProtobufCType type)
{
    const ProtobufCMessage *m = r->message;
    const ProtobufCFieldDescriptor *f = NULL;
    if (m != NULL) {
        f = protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
    }
    if (f == NULL || f->type != type) {
        return NULL;
    }
    const uint8_t *base = (const uint8_t *)m;
    if (f->label == PROTOBUF_C_LABEL_OPTIONAL && type != PROTOBUF_C_TYPE_MESSAGE) {
        protobuf_c_boolean present = 0;
        memcpy(&present, base + f->quantifier_offset, sizeof present);
        if (!present) {
            return NULL;
        }
    }
    return base + f->offset;
}

static bool field_u64(const struct request *r, const char *name, uint64_t *out)
{
    const void *at = field(r, name, PROTOBUF_C_TYPE_UINT64);
    if (at == NULL) {
        return false;
    }
    memcpy(out, at, sizeof *out);
    return true;
}

bool dispatch_bytes(const struct request *r, const char *name, struct bytes *out)
{
    const ProtobufCBinaryData *at = field(r, name, PROTOBUF_C_TYPE_BYTES);
    if (at != NULL) {
        *out = wire_bytes(*at);
    }
    return at != NULL;
}

/* Returns the request's `write` submessage, or NULL if it has none. */
static const Ringkeep__Write *write_of(const struct request *r)
{
    const void *at = field(r, "write", PROTOBUF_C_TYPE_MESSAGE);
    const Ringkeep__Write *write = NULL;
    if (at != NULL) {
        memcpy(&write, at, sizeof write);
    }
    return write;
}

bool dispatch_writes(const struct request *r)
{
    return write_of(r) != NULL;
}

/* Only requests that may wait for the log can be part of a transaction. */
static uint64_t transaction_of(const struct request *r)
{
    uint64_t number = 0;
    if (r->row->deadline_ms != LIMIT_CALL_MS || field_u64(r, "transaction", &number)) {
        return number;
    }
    const Ringkeep__Write *write = write_of(r);
    return write == NULL ? 0 : write->transaction;
}

/* Returns the log index that the client has seen, which the request's view must include. Requests
 * that change an object give it as their write's base_index, and others as min_index. */
static uint64_t required_index(const struct request *r)
{
    uint64_t index = 0;
    const bool changes = r->type == FRAME_SET_ATTRIBUTES || r->type == FRAME_DESTROY ||
                         r->type == FRAME_KEY_ASSIGN || r->type == FRAME_UNDELETE ||
                         r->type == FRAME_PURGE || r->type == FRAME_SUPERSEDE ||
                         r->type == FRAME_RESTRICT;
    const Ringkeep__Write *write = NULL;
    if (r->type == FRAME_HELLO &&
        ((const Ringkeep__Hello *)r->message)->minor < PROTOCOL_MINOR_FLOOR) {
        return 0; /* its refusal must not wait, or the requests behind it would be served */
    }
    if (changes || r->transaction != 0) {
        write = write_of(r);
    }
    if (write != NULL) {
        return write->base_index;
    }
    (void)field_u64(r, "min_index", &index);
    return index;
}

/* -- checks ------------------------------------------------------------------------------ */

static enum err check_session(struct request *r)
{
    uint64_t id = 0;
    const bool named = field_u64(r, "session", &id);
    const bool is_open = r->row->roles == ROLES_ANYONE;
    if (is_open && !(named && r->type == FRAME_RANDOM)) { /* RANDOM may use a secure channel */
        return ERR_OK;
    }
    const struct session *s = NULL;
    if (named) {
        s = sessions_find(&r->client->sessions, id);
    }
    if (s == NULL) {
        return ERR_LOGIN_REQUIRED;
    }
    /* The core checks the role for every operation. This applies the same table to work that the
     * daemon does itself, such as a destroy. */
    if (!is_open && (r->row->roles & UINT32_C(1) << s->role) == 0) {
        if (s->login) {
            return ERR_ROLE;
        }
        return ERR_LOGIN_REQUIRED;
    }
    r->session = *s;
    if (s->stc) {
        (void)dispatch_bytes(r, "stc", &r->sealed);
    }
    return ERR_OK;
}

static bool is_viewed(const struct client *c,
                      const struct store_view *view,
                      const uint8_t keyring_id[ID_SIZE])
{
    return view == c->view && c->viewed.assigned &&
           memcmp(c->viewed.keyring_id, keyring_id, ID_SIZE) == 0;
}

static enum err check_assignment(const struct request *r,
                                 const struct store_view *view,
                                 const uint8_t keyring_id[ID_SIZE])
{
    struct client *c = r->client;
    if (is_viewed(c, view, keyring_id)) {
        return ERR_OK;
    }
    TRY(query_assigned(view, c->spki_hash, keyring_id));
    if (view == c->view) {
        memcpy(c->viewed.keyring_id, keyring_id, ID_SIZE);
        c->viewed.assigned = true;
        c->viewed.has_uses = false;
    }
    return ERR_OK;
}

enum err dispatch_uses(const struct request *r,
                       const struct store_view *view,
                       struct query_uses *out)
{
    struct client *c = r->client;
    if (!is_viewed(c, view, r->session.keyring_id)) {
        return query_uses(view, r->session.keyring_id, out);
    }
    if (!c->viewed.has_uses) {
        TRY(query_uses(view, r->session.keyring_id, &c->viewed.uses));
        c->viewed.has_uses = true;
    }
    *out = c->viewed.uses;
    return ERR_OK;
}

/* Checks that the client is assigned the session's keyring, or the one that the request names. */
static enum err check_keyring(const struct request *r, const struct store_view *view)
{
    uint8_t id[ID_SIZE];
    if (r->session.id != 0) {
        return check_assignment(r, view, r->session.keyring_id);
    }
    const ProtobufCBinaryData *named = field(r, "keyring_id", PROTOBUF_C_TYPE_BYTES);
    if (named == NULL) {
        return ERR_OK;
    }
    TRY(wire_copy(*named, id, sizeof id));
    return check_assignment(r, view, id);
}

enum err op_view(struct request *r, const uint8_t keyring_id[ID_SIZE], struct store_view **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    TRY(client_check(r->client, view));
    TRY(check_assignment(r, view, keyring_id));
    r->index = store_view_index(view);
    *out = view;
    view = NULL;
    return ERR_OK;
}

void dispatch_refuse(struct request *r, enum err e)
{
    struct server_conn *conn = r->client->conn;
    server_hold(conn);
    request_fail(r, e);
    server_end(conn);
    server_release(conn);
}

static void refuse_identity(struct request *r)
{
    if (r->client->standing == ERR_IDENTITY) { /* tells the client which states are outdated */
        r->index = r->client->checked_index - 1;
    }
    dispatch_refuse(r, ERR_IDENTITY);
}

static enum err check_view(struct request *r, const struct store_view *view)
{
    TRY(client_check(r->client, view));
    const char *why = NULL;
    const enum err e = client_admit(r->a, r->client, &why);
    if (e == ERR_BUSY && r->advice == NULL) {
        r->advice = strdup(why);
    }
    TRY(e);
    /* A client may close its session even if the keyring was deleted or unassigned. */
    if (r->type == FRAME_CLOSE) {
        return ERR_OK;
    }
    return check_keyring(r, view);
}

/* Runs the access checks and the handler in the same view, so both see the same state. */
static void run_in(struct request *r, struct store_view *view)
{
    r->index = store_view_index(view);
    r->repeatable = true;
    const enum err e = check_view(r, view);
    if (e == ERR_IDENTITY) {
        refuse_identity(r);
        return;
    }
    if (!request_require(r, e)) {
        return;
    }
    if ((r->flags & FRAME_CONFIRM) != 0 && current_confirms(r, dispatch_again)) {
        return;
    }
    if (!strict_passes(r, view) || !trust_passes(r, view)) {
        return;
    }
    r->task.asked = false; /* what the checks have asked may be repeated */
    r->view = view;
    if (r->transaction != 0) {
        struct bytes object_id = { 0 };
        (void)dispatch_bytes(r, "object_id", &object_id);
        if (!request_require(r, staging_admit(r, object_id, write_of(r)))) {
            return;
        }
    }
    r->key_count = 0;
    r->row->handler(r);
}

/* Opens a view. *shown is the visible log index, read first so that the view surely includes it. */
static enum err open_view(const struct appliance *a, uint64_t *shown, struct store_view **out)
{
    struct replica_status before;
    cluster_replica_status(a->cluster, &before);
    *shown = before.visible_index;
    return store_view_open(a->store, out);
}

/* Runs the request in a new view after a wait. The view's index may be below the awaited one,
 * because a barrier entry changes nothing in the store (docs/internals/replication.md 6). */
static void on_fresh(struct request *r, enum err e, uint64_t index)
{
    STORE_VIEW_SCOPED *view = NULL;
    (void)index;
    if (e == ERR_OK) { /* during shutdown, a wait can outlive the listener */
        if (r->a->clients == NULL) {
            e = ERR_CANCELLED;
        } else {
            e = open_view(r->a, &r->shown, &view);
        }
    }
    if (!request_require(r, e)) {
        return;
    }
    run_in(r, view);
}

/* Whether the request must see every write that was acknowledged before it arrived. */
static bool is_linearizable(const struct request *r)
{
    const Ringkeep__Find *find = r->message;
    if (r->type == FRAME_DELETED) {
        return true;
    }
    return r->type == FRAME_FIND && find->has_linearizable && find->linearizable;
}

void dispatch_confirm(struct request *r)
{
    r->confirmed = true; /* holds for every view opened after the wait */
    request_await_confirmed(r, cluster_read_index, required_index(r), on_fresh);
}

void dispatch_again(struct request *r)
{
    on_fresh(r, ERR_OK, 0);
}

/* Request types that clients also send to a second member if one is slow (client/link/call.h). */
static const uint64_t hedged_types = UINT64_C(1) << FRAME_SIGN | UINT64_C(1) << FRAME_VERIFY |
                                     UINT64_C(1) << FRAME_ENCRYPT | UINT64_C(1) << FRAME_DECRYPT |
                                     UINT64_C(1) << FRAME_PART;

/* Returns how long a request may wait for this member to catch up. A request that is not hedged
 * must fail quickly, so that its client can try another member. */
static unsigned max_lag_ms(const struct request *r)
{
    if ((hedged_types >> r->type & 1) != 0) {
        return UINT_MAX;
    }
    return LIMIT_HEDGE_LAST_MS;
}

static void on_caught_up(struct request *r, enum err e, uint64_t index)
{
    ahead_end(r->client->ahead, r->client->share);
    if (e == ERR_OK && is_linearizable(r)) {
        dispatch_confirm(r);
        return;
    }
    on_fresh(r, e, index);
}

/* Waits until this member has caught up with the log index that the client has seen. */
static void wait_for(struct request *r, uint64_t min_index)
{
    if (!request_require(r, ahead_begin(r->client->ahead, r->client->share))) {
        return;
    }
    request_visible_within(r, min_index, max_lag_ms(r), on_caught_up);
}

static void run(struct request *r)
{
    const uint64_t min_index = required_index(r);
    struct client *c = r->client;
    enum err e = ERR_OK;
    if (c->view == NULL) {
        e = open_view(r->a, &c->shown, &c->view);
    }
    if (!request_require(r, e)) {
        return;
    }
    r->shown = c->shown;
    if (min_index > store_view_index(c->view) && min_index > r->shown) {
        wait_for(r, min_index);
        return;
    }
    if (is_linearizable(r)) {
        dispatch_confirm(r);
        return;
    }
    run_in(r, c->view);
}

void dispatch_frames_end(struct server_conn *conn)
{
    struct client *c = server_user(conn);
    if (c != NULL) {
        store_view_close(c->view);
        c->view = NULL;
        c->viewed.assigned = false;
    }
}

/* Rechecks a client that was refused earlier, because it may have been registered since. */
static enum err check_standing(const struct appliance *a, struct client *c)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (c->standing == ERR_OK) {
        return ERR_OK;
    }
    TRY(store_view_open(a->store, &view));
    return client_check(c, view);
}

/* Request types that reserve an attempt before the core compares a secret. */
static const uint64_t attempt_types = UINT64_C(1) << FRAME_LOGIN | UINT64_C(1) << FRAME_PASSWORD |
                                      UINT64_C(1) << FRAME_CONTEXT |
                                      UINT64_C(1) << FRAME_KEY_AUTHORIZE;

static enum err check(struct request *r, const struct frame *frame)
{
    void *message = NULL;
    if (server_held(r->client->conn) > LIMIT_REQUESTS_PER_CONNECTION) {
        return ERR_BUSY;
    }
    if (frame->payload.size + FRAME_HEAD > r->row->max_size) {
        return ERR_TOO_LARGE;
    }
    TRY(appliance_state_check(r->a, r->row->state));
    TRY(current_check(r));
    if (r->a->redirects && r->row->deadline_ms == LIMIT_CALL_MS) { /* these may wait for the log */
        r->advice = strdup("this member's disk is not responding: use another member");
        return ERR_LAGGING;
    }
    if ((attempt_types >> r->type & 1) != 0) {
        TRY(stopping_check_attempt(r->a));
        r->is_attempt = true;
        r->a->attempts++;
    }
    const uint64_t arrived_ms =
        r->task.deadline_ms - r->row->deadline_ms; /* avoids reading the clock again */
    if (r->row->roles != ROLES_ANYONE &&
        poison_paused(&r->a->poison, r->client->spki_hash, arrived_ms)) {
        return ERR_QUARANTINED;
    }
    /* A hello may have unknown fields, so that newer clients can connect. */
    if (r->type == FRAME_HELLO) {
        TRY(message_unpack_lenient(descriptors[r->type], frame->payload, &r->arena, &message));
    } else {
        TRY(message_unpack(descriptors[r->type], frame->payload, &r->arena, &message));
    }
    r->message = message;
    r->transaction = transaction_of(r);
    if (descriptors[r->type] == &ringkeep__operate__descriptor) {
        const Ringkeep__Operate *m = message;
        REQUIRE(m->input_count <= LIMIT_INPUTS, ERR_TOO_LARGE);
        r->inputs = m->input_count;
    }
    return check_session(r);
}

void dispatch_request(struct appliance *a,
                      struct client *c,
                      const struct op_row *row,
                      const struct frame *frame)
{
    struct request *r = calloc(1, sizeof *r);
    if (r == NULL) {
        server_drop(c->conn);
        return;
    }
    r->a = a;
    r->client = c;
    r->row = row;
    r->number = frame->request;
    r->type = frame->type;
    r->flags = frame->flags;
    r->arrived_ns = counts_begin(a);
    task_begin(&r->task, a, row->deadline_ms, r);
    r->task.origin.operation = frame->request;
    memcpy(r->task.origin.address, c->address, sizeof c->address);
    server_hold(c->conn);
    const enum err standing = check_standing(a, c);
    if (standing == ERR_CORRUPT) {
        request_fail(r, standing);
        return;
    }
    /* A client that has no row may have been registered a moment ago. */
    if (standing == ERR_IDENTITY && c->name[0] == '\0' && r->type == FRAME_HELLO &&
        check(r, frame) == ERR_OK && current_confirms(r, dispatch_again)) {
        return;
    }
    if (standing != ERR_OK || (c->ca_retired && r->type != FRAME_HELLO)) {
        refuse_identity(r);
        return;
    }
    if (!request_require(r, check(r, frame))) {
        return;
    }
    run(r);
}
