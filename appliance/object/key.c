/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the requests that create objects, such as generate, import, unwrap, derive and copy. The
 * core seals the blobs, and one command stores those of token objects. Loop thread. */
#include <string.h>

#include "appliance/request/condition.h"
#include "appliance/request/create.h"
#include "appliance/object/ref.h"
#include "appliance/object/related.h"
#include "keyring/store/query.h"
#include "proto/envelope.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"
#include "proto/slow.h"
#include "proto/stored/kind.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

/* -- common --------------------------------------------------------------------------- */

static struct create_op *begin(struct request *r)
{
    struct create_op *op = request_state(r, sizeof *op, op_create_drop);
    if (op != NULL) {
        op->creates = true;
    }
    return op;
}

static void on_stored_blobs(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        e = op_create_take(r->state, core);
    }
    if (!request_require(r, e)) {
        return;
    }
    op_related_propose(r);
}

/* Predicts which algorithms the new key needs. The core's result is checked again later. */
static unsigned needs_of(const struct core_request *q)
{
    const bool bare = q->command == CORE_IMPORT || q->command == CORE_CREATE_PUBLIC;
    uint64_t type = 0;
    if (q->command == CORE_GENERATE_PAIR) {
        return mechanism_needs(q->mechanism);
    }
    size_t at;
    if (bare) {
        at = CORE_IN(GENERATE_KEY, template);
    } else {
        at = CORE_IN(DERIVE, template);
    }
    if (template_get_u64(q->section[at], CKA_KEY_TYPE, &type) != ERR_OK) {
        return 0;
    }
    return pqc_needs(type);
}

/* Slow requests run one at a time, so the deadline includes the wait for earlier ones. */
static void extend_deadline(struct request *r, const struct core_request *q)
{
    struct core_request sent = *q;
    sent.sealed = r->sealed;
    if (slow_request(&sent)) {
        task_extend(&r->task, LIMIT_KEYGEN_CALL_MS);
    }
}

/* Has the core create the objects, unless the store already has an outcome for this request id. */
static void make(struct request *r, const struct core_request *q, bool token)
{
    if (token && r->session.role == ROLE_CU && q->command != CORE_CREATE_PUBLIC) {
        request_fail(r, ERR_ROLE); /* as the core would */
        return;
    }
    if (token && op_create_remembered(r)) {
        return;
    }
    if (!request_require(r, op_create_check_abilities(r, needs_of(q)))) {
        return;
    }
    if (r->session.stc) { /* a secure channel hides the result's attributes from the daemon */
        ((struct create_op *)r->state)->needs = needs_of(q);
    }
    extend_deadline(r, q);
    request_core(r, q, token ? on_stored_blobs : op_create_session_reply);
}

static enum err check_write(bool token, const void *write)
{
    REQUIRE(token == (write != NULL), ERR_MALFORMED);
    return ERR_OK;
}

/* -- generate ---------------------------------------------------------------------------- */

static enum err parse_generate(struct request *r, struct create_op *op)
{
    const Ringkeep__Generate *m = r->message;
    const struct bytes template = wire_bytes(m->template_);
    const struct bytes public_template = wire_bytes(m->public_template);
    uint8_t mechanism[9];
    TRY(check_write(m->token, m->write));
    TRY(template_check(template));
    TRY(template_check(public_template));
    TRY(wire_copy(m->object_id, op->object[0].object_id, ID_SIZE));
    op->count = 1;
    if (m->has_public_object_id) {
        TRY(wire_copy(m->public_object_id, op->object[1].object_id, ID_SIZE));
        op->count = 2;
    }
    if (!m->token) {
        return ERR_OK;
    }
    put_u64(mechanism, m->mechanism);
    mechanism[8] = (uint8_t)op->count;
    const struct bytes chunks[] = {
        bytes_of(mechanism, sizeof mechanism), template, public_template, wire_bytes(m->object_id),
        wire_bytes(m->public_object_id),
    };
    return op_create_origin(r, m->write, chunks, sizeof chunks / sizeof chunks[0], &op->origin);
}

void op_generate(struct request *r)
{
    const Ringkeep__Generate *m = r->message;
    struct create_op *op = begin(r);
    if (op == NULL) {
        return;
    }
    if (!request_require(r, parse_generate(r, op))) {
        return;
    }
    const struct bytes template = wire_bytes(m->template_);
    struct core_request q = { .command = CORE_GENERATE_KEY,
                              .handle = r->session.handle,
                              .mechanism = m->mechanism,
                              .number = m->token ? BLOB_TOKEN : BLOB_SESSION };
    if (op->count == 2) {
        q.command = CORE_GENERATE_PAIR;
        q.section[CORE_IN(GENERATE_PAIR, public_template)] = wire_bytes(m->public_template);
        q.section[CORE_IN(GENERATE_PAIR, private_template)] = template;
        q.section[CORE_IN(GENERATE_PAIR, public_id)] = wire_bytes(m->public_object_id);
        q.section[CORE_IN(GENERATE_PAIR, private_id)] = wire_bytes(m->object_id);
    } else {
        q.section[CORE_IN(GENERATE_KEY, template)] = template;
        q.section[CORE_IN(GENERATE_KEY, object_id)] = wire_bytes(m->object_id);
    }
    make(r, &q, m->token);
}

/* -- import --------------------------------------------------------------------------------- */

/* Each attempt has a new envelope (challenge, core), so the envelope is not part of the request's
 * identity. */
static enum err parse_import(struct request *r, struct create_op *op)
{
    const Ringkeep__Import *m = r->message;
    TRY(check_write(m->token, m->write));
    TRY(template_check(wire_bytes(m->template_)));
    TRY(wire_copy(m->object_id, op->object[0].object_id, ID_SIZE));
    op->count = 1;
    if (m->challenge.len != ID_SIZE || m->envelope.len < ENVELOPE_IMPORT_OVERHEAD ||
        m->envelope.len > ENVELOPE_IMPORT_MAX + hybrid_lead(wire_bytes(m->envelope))) {
        return ERR_MALFORMED;
    }
    if (!m->token) {
        return ERR_OK;
    }
    const struct bytes chunks[] = { wire_bytes(m->template_), wire_bytes(m->object_id) };
    return op_create_origin(r, m->write, chunks, sizeof chunks / sizeof chunks[0], &op->origin);
}

static void import(struct request *r, struct bytes replaced)
{
    const Ringkeep__Import *m = r->message;
    const struct core_request q = { .command = CORE_IMPORT,
                                    .handle = r->session.handle,
                                    .number = m->token ? BLOB_TOKEN : BLOB_SESSION,
                                    .section = { wire_bytes(m->template_), wire_bytes(m->challenge),
                                                 wire_bytes(m->envelope), wire_bytes(m->object_id),
                                                 replaced } };
    r->has_state = blob_mark(replaced) != BLOB_UNMARKED;
    make(r, &q, m->token);
}

/* The store can lag behind the client's previous write, which this one replaces. */
static void on_replaced_visible(struct request *r, enum err e, uint64_t index)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    (void)index;
    if (e == ERR_OK) {
        e = op_view(r, r->session.keyring_id, &view);
    }
    if (!request_require(r, e)) {
        return;
    }
    r->view = view;
    import(r, op_condition_replaced(r, &row));
}

void op_import(struct request *r)
{
    struct create_op *op = begin(r);
    if (op == NULL) {
        return;
    }
    if (!request_require(r, parse_import(r, op))) {
        return;
    }
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    const struct bytes replaced = op_condition_replaced(r, &row);
    if (replaced.size == 1 && r->index < op->origin.base_index) {
        request_visible(r, op->origin.base_index, on_replaced_visible);
    } else {
        import(r, replaced);
    }
}

/* -- create public --------------------------------------------------------------------------- */

static enum err parse_public(struct request *r, struct create_op *op)
{
    const Ringkeep__CreatePublic *m = r->message;
    TRY(template_check(wire_bytes(m->template_)));
    TRY(wire_copy(m->object_id, op->object[0].object_id, ID_SIZE));
    if (r->session.role == ROLE_CU && !r->session.stc) {
        stored_crypto_user_id(m->object_id.data, op->object[0].object_id); /* the core's mapping */
    }
    op->count = 1;
    const struct bytes chunks[] = { wire_bytes(m->template_), wire_bytes(m->object_id) };
    return op_create_origin(r, m->write, chunks, sizeof chunks / sizeof chunks[0], &op->origin);
}

void op_create_public(struct request *r)
{
    const Ringkeep__CreatePublic *m = r->message;
    struct create_op *op = begin(r);
    if (op == NULL) {
        return;
    }
    if (!request_require(r, parse_public(r, op))) {
        return;
    }
    const struct core_request q = { .command = CORE_CREATE_PUBLIC,
                                    .handle = r->session.handle,
                                    .section = { wire_bytes(m->template_),
                                                 wire_bytes(m->object_id) } };
    make(r, &q, true);
}

/* -- creating keys from existing keys -- */

/* The arguments shared by UNWRAP, DERIVE, ENCAPSULATE, DECAPSULATE and COPY. */
struct from_key {
    const Ringkeep__KeyRef *key;
    struct bytes template_list, object_id, parameter;
    uint64_t mechanism;
    struct bytes wrapped;
    bool token;
    const void *write;
};

static struct bytes ref_bytes(const Ringkeep__KeyRef *key)
{
    if (key->has_blob) {
        return wire_bytes(key->blob);
    }
    return wire_bytes(key->object_id);
}

static enum err parse_from(struct request *r, const struct from_key *f, struct create_op *op)
{
    uint8_t mechanism[8];
    TRY(check_write(f->token, f->write));
    TRY(template_check(f->template_list));
    if (f->object_id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    memcpy(op->object[0].object_id, f->object_id.data, ID_SIZE);
    op->count = 1;
    if (!f->token) {
        return ERR_OK;
    }
    put_u64(mechanism, f->mechanism);
    const struct bytes chunks[] = { f->template_list,
                                    f->object_id,
                                    f->parameter,
                                    f->wrapped,
                                    bytes_of(mechanism, sizeof mechanism),
                                    ref_bytes(f->key) };
    return op_create_origin(r, f->write, chunks, sizeof chunks / sizeof chunks[0], &op->origin);
}

/* Adds the source key and the template to q, and sends it. The caller fills the other sections. */
static void make_from(struct request *r, const struct from_key *f, struct core_request *q)
{
    OP_REF_SCOPED key = { 0 };
    struct create_op *op = begin(r);
    if (op == NULL) {
        return;
    }
    enum err e = parse_from(r, f, op);
    if (e == ERR_OK) {
        e = op_ref_open(r, f->key, &key);
    }
    if (!request_require(r, e)) {
        return;
    }
    q->handle = r->session.handle;
    q->mechanism = f->mechanism;
    q->number = f->token ? BLOB_TOKEN : BLOB_SESSION;
    q->section[CORE_IN(DERIVE, blob)] = key.blob;
    q->section[CORE_IN(DERIVE, template)] = f->template_list;
    make(r, q, f->token);
}

void op_unwrap(struct request *r)
{
    const Ringkeep__Unwrap *m = r->message;
    struct from_key f = { .key = m->key,
                          .template_list = wire_bytes(m->template_),
                          .object_id = wire_bytes(m->object_id),
                          .mechanism = m->mechanism,
                          .wrapped = wire_bytes(m->wrapped),
                          .token = m->token,
                          .write = m->write };
    struct core_request q = { .command = CORE_UNWRAP };
    f.parameter = wire_bytes(m->parameter);
    q.section[CORE_IN(UNWRAP, parameter)] = f.parameter;
    q.section[CORE_IN(UNWRAP, wrapped)] = f.wrapped;
    q.section[CORE_IN(UNWRAP, object_id)] = f.object_id;
    q.section[CORE_IN(UNWRAP, authorization)] = wire_bytes(m->authorization);
    make_from(r, &f, &q);
}

void op_derive(struct request *r)
{
    const Ringkeep__Derive *m = r->message;
    struct from_key f = { .key = m->key,
                          .template_list = wire_bytes(m->template_),
                          .object_id = wire_bytes(m->object_id),
                          .mechanism = m->mechanism,
                          .token = m->token,
                          .write = m->write };
    struct core_request q = { .command = CORE_DERIVE };
    f.parameter = wire_bytes(m->parameter);
    q.section[CORE_IN(DERIVE, parameter)] = f.parameter;
    q.section[CORE_IN(DERIVE, object_id)] = f.object_id;
    q.section[CORE_IN(DERIVE, authorization)] = wire_bytes(m->authorization);
    make_from(r, &f, &q);
}

void op_encapsulate(struct request *r)
{
    const Ringkeep__Encapsulate *m = r->message;
    struct from_key f = { .key = m->key,
                          .template_list = wire_bytes(m->template_),
                          .object_id = wire_bytes(m->object_id),
                          .mechanism = m->mechanism };
    struct core_request q = { .command = CORE_ENCAPSULATE };
    f.parameter = wire_bytes(m->parameter);
    q.section[CORE_IN(ENCAPSULATE, parameter)] = f.parameter;
    q.section[CORE_IN(ENCAPSULATE, object_id)] = f.object_id;
    make_from(r, &f, &q);
}

void op_decapsulate(struct request *r)
{
    const Ringkeep__Decapsulate *m = r->message;
    struct from_key f = { .key = m->key,
                          .template_list = wire_bytes(m->template_),
                          .object_id = wire_bytes(m->object_id),
                          .mechanism = m->mechanism,
                          .wrapped = wire_bytes(m->encapsulated),
                          .token = m->token,
                          .write = m->write };
    struct core_request q = { .command = CORE_DECAPSULATE };
    f.parameter = wire_bytes(m->parameter);
    q.section[CORE_IN(DECAPSULATE, parameter)] = f.parameter;
    q.section[CORE_IN(DECAPSULATE, object_id)] = f.object_id;
    q.section[CORE_IN(DECAPSULATE, authorization)] = wire_bytes(m->authorization);
    q.section[CORE_IN(DECAPSULATE, ciphertext)] = f.wrapped;
    make_from(r, &f, &q);
}

void op_copy(struct request *r)
{
    const Ringkeep__Copy *m = r->message;
    const struct from_key f = { .key = m->key,
                                .template_list = wire_bytes(m->template_),
                                .object_id = wire_bytes(m->object_id),
                                .token = m->token,
                                .write = m->write };
    struct core_request q = { .command = CORE_COPY };
    q.section[CORE_IN(COPY, object_id)] = f.object_id;
    q.section[CORE_IN(COPY, follow)] = bytes_of_text("1");
    make_from(r, &f, &q);
}
