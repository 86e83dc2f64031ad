/* SPDX-License-Identifier: Apache-2.0 */
/* The final steps shared by generate, import, create and change. A retried request may already have
 * created a key through another member. The store remembers that first outcome, so the retry's blob
 * is dropped and the reply is built from the stored one. */
#include "appliance/request/create.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/request/condition.h"
#include "appliance/request/security.h"
#include "base/crypt/digest.h"
#include "keyring/store/query.h"
#include "proto/key/narrowing.h"
#include "proto/key/pqc.h"
#include "proto/stored/key_lineage.h"
#include "proto/transaction.h"
#include "proto/version.h"
#include "sks/attributes.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define HASH_CHUNKS 8u

void op_create_drop(void *state)
{
    struct create_op *op = state;
    for (unsigned i = 0; i < LIMIT_OBJECTS_PER_COMMAND; i++) {
        buf_drop(&op->object[i].blob);
        buf_drop(&op->object[i].attributes);
    }
    buf_drop(&op->ciphertext);
    buf_drop(&op->lineage);
}

enum err op_create_check_abilities(struct request *r, unsigned needs)
{
    STORE_VIEW_SCOPED *view = NULL;
    unsigned all = 0;
    if (needs == 0) {
        return ERR_OK;
    }
    TRY(store_view_open(r->a->store, &view));
    TRY(query_abilities(view, &all));
    REQUIRE((needs & ~all) == 0, ERR_ABILITY);
    return ERR_OK;
}

enum err op_require_key_rules(struct request *r)
{
    if (cluster_version(r->a->cluster) >= COMMAND_WITH_KEY_RULES) {
        return ERR_OK;
    }
    free(r->advice);
    r->advice = strdup("this cluster cannot enforce the key's rules yet: upgrade all members, and "
                       "end any hold with 'ringkeep cluster finalize'");
    return ERR_WRONG_STATE;
}

/* Returns the post-quantum algorithms that a core needs to use a key with these attributes. */
static unsigned needs_of(struct bytes attributes)
{
    uint64_t type = 0;
    if (!attributes_find_u64(attributes, ATTRIBUTES_KEY_TYPE, &type)) {
        return 0;
    }
    return pqc_needs(type);
}

enum err op_create_origin(struct request *r,
                          const void *write,
                          const struct bytes *chunks,
                          unsigned count,
                          struct command_origin *out)
{
    const Ringkeep__Write *w = write;
    struct bytes all[2 * HASH_CHUNKS + 4];
    uint8_t sizes[HASH_CHUNKS][4], type[2], handle[8];
    unsigned n = 0;
    assert(count <= HASH_CHUNKS);
    TRY(wire_copy(w->request_id, out->request_id, ID_SIZE));
    put_u16(type, (uint16_t)r->type);
    all[n++] = bytes_of(type, sizeof type);
    all[n++] = bytes_of(r->session.keyring_id, ID_SIZE);
    for (unsigned i = 0; i < count; i++) {
        put_u32(sizes[i], (uint32_t)chunks[i].size);
        all[n++] = bytes_of(sizes[i], sizeof sizes[i]);
        all[n++] = chunks[i];
    }
    TRY(op_condition_check(r, w));
    if (w->condition != NULL) {
        put_u64(handle, w->condition->handle);
        all[n++] = wire_bytes(w->condition->object_id);
        all[n++] = bytes_of(handle, sizeof handle);
    }
    digest_sha256(all, n, out->request_hash);
    memcpy(out->client, r->client->spki_hash, sizeof out->client);
    out->base_index = w->base_index;
    out->present = true;
    return ERR_OK;
}

enum err op_create_take(struct create_op *op, const struct core_reply *core)
{
    struct bytes tags = core->section[SEARCH_TAGS_SECTION];
    if (tags.size == SEARCH_TAGS + sizeof(struct key_lineage)) {
        TRY(buf_append(&op->lineage, bytes_of(tags.data + SEARCH_TAGS, tags.size - SEARCH_TAGS),
                       sizeof(struct key_lineage)));
        tags.size = SEARCH_TAGS;
    }
    for (unsigned i = 0; i < op->count; i++) {
        struct create_object *o = &op->object[i];
        /* The core returns a pair's public key first, but the client expects the private key. */
        const unsigned at = op->count - 1 - i;
        TRY(buf_append(&o->blob, core->section[at], LIMIT_BLOB));
        TRY(buf_append(&o->attributes, core->section[op->count + at], LIMIT_BLOB));
        op->needs |= needs_of(core->section[op->count + at]);
        o->generation = 1;
        o->is_private = o->blob.size < BLOB_HEADER || o->blob.data[4] != BLOB_PUBLIC;
        o->has_tags = tags.size == op->count * SEARCH_TAGS;
        if (o->has_tags) {
            memcpy(o->tags, tags.data + at * SEARCH_TAGS, SEARCH_TAGS);
        }
    }
    return ERR_OK;
}

/* -- replies -- */

/* Logs a new stored key's narrowed template, unless the connection's previous one was the same. */
static void log_narrowing(const struct request *r, const struct create_op *op)
{
    char text[LIMIT_ERROR_TEXT];
    uint64_t note = 0;
    for (unsigned i = 0; i < op->count && note == 0; i++) {
        note = narrowing_of(buf_bytes(&op->object[i].attributes));
    }
    if (note == 0 || note == r->client->log_narrowing) {
        return;
    }
    r->client->log_narrowing = note;
    for (unsigned cause = 1; cause < NARROWING_CAUSES; cause++) {
        if (narrowing_text(note, cause, text)) {
            security_log(r, text, ERR_OK);
        }
    }
}

static void answer(struct request *r, bool with_blobs)
{
    const struct create_op *op = r->state;
    Ringkeep__ObjectInfo info[LIMIT_OBJECTS_PER_COMMAND], *pointers[LIMIT_OBJECTS_PER_COMMAND];
    ProtobufCBinaryData blobs[LIMIT_OBJECTS_PER_COMMAND];
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    for (unsigned i = 0; i < op->count; i++) {
        const struct create_object *o = &op->object[i];
        ringkeep__object_info__init(&info[i]);
        info[i].object_id = wire_array(o->object_id, ID_SIZE);
        info[i].handle = o->handle;
        info[i].generation = o->generation;
        info[i].attributes = wire_data(buf_bytes(&o->attributes));
        info[i].is_private = o->is_private;
        pointers[i] = &info[i];
        blobs[i] = wire_data(buf_bytes(&o->blob));
    }
    if (op->creates && !with_blobs) {
        log_narrowing(r, op);
    }
    reply.n_objects = op->count;
    reply.objects = pointers;
    reply.n_blobs = with_blobs ? op->count : 0;
    reply.blobs = blobs;
    reply.has_data = op->ciphertext.size > 0;
    reply.data = wire_data(buf_bytes(&op->ciphertext));
    request_reply(r, &reply);
}

void op_create_session_reply(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    if (e == ERR_OK) {
        e = op_create_take(op, core);
    }
    if (e == ERR_OK) {
        e = op_create_check_abilities(r, op->needs);
    }
    if (e == ERR_OK && r->type == FRAME_ENCAPSULATE) {
        e = buf_append(&op->ciphertext, core->section[CORE_OUT(ENCAPSULATE, ciphertext)],
                       LIMIT_ENCAPSULATED);
    }
    if (!request_require(r, e)) {
        return;
    }
    answer(r, true);
}

/* -- replying from the stored objects -- */

static void fetch_attributes(struct request *r);

static void on_attributes(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    struct create_object *o = &op->object[op->next];
    if (e == ERR_OK) {
        e = buf_append(&o->attributes, core->section[CORE_OUT(ATTRIBUTES, attributes)], LIMIT_BLOB);
    }
    if (!request_require(r, e)) {
        return;
    }
    op->next++;
    fetch_attributes(r);
}

/* Fetches the attributes of stored blobs that differ from this request's, and then replies. */
static void fetch_attributes(struct request *r)
{
    struct create_op *op = r->state;
    while (op->next < op->count &&
           (op->object[op->next].attributes.size > 0 || op->object[op->next].blob.size == 0)) {
        op->next++;
    }
    if (op->next == op->count) {
        answer(r, false);
        return;
    }
    const struct core_request q = { .command = CORE_ATTRIBUTES,
                                    .handle = r->session.handle,
                                    .section = { buf_bytes(&op->object[op->next].blob) } };
    request_core(r, &q, on_attributes);
}

/* Updates `o` from the store, discarding its attributes if the stored blob differs. If the object
 * has since been destroyed, `o` is left without a blob or attributes. */
static enum err load(const struct request *r,
                     const struct store_view *view,
                     struct create_object *o)
{
    struct blob_header h;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    const enum err e = query_object(view, r->session.keyring_id, o->object_id, &row);
    if (e == ERR_NOTFOUND) {
        buf_drop(&o->blob);
        buf_drop(&o->attributes);
        return ERR_OK;
    }
    TRY(e);
    const struct bytes stored = wire_bytes(row->blob);
    if (o->handle == 0) {
        o->handle = row->handle;
    }
    enum err result = blob_parse(stored, &h) == ERR_OK ? ERR_OK : ERR_CORRUPT;
    if (result == ERR_OK) {
        o->generation = h.generation;
        o->is_private = h.kind != BLOB_PUBLIC;
    }
    if (result == ERR_OK && !bytes_equal(stored, buf_bytes(&o->blob))) {
        buf_drop(&o->attributes);
        buf_clear(&o->blob);
        result = buf_append(&o->blob, stored, LIMIT_BLOB);
    }
    return result;
}

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    struct create_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    (void)index;
    if (e == ERR_OK) {
        e = store_view_open(r->a->store, &view);
    }
    for (unsigned i = 0; i < op->count && e == ERR_OK; i++) {
        e = load(r, view, &op->object[i]);
    }
    if (e != ERR_OK) {
        /* The write has committed, but this member cannot read it yet. A retry with the same
         * request id finds its outcome. */
        request_fail(r, e == ERR_LAGGING ? ERR_UNKNOWN_OUTCOME : e);
        return;
    }
    r->index = store_view_index(view);
    op->next = 0;
    fetch_attributes(r);
}

/* Replies at once if this attempt created the objects, and otherwise returns false. It need not
 * wait for the store's commit, because the client's next read waits for the reply's log index
 * (docs/internals/replication.md 4 and 18). */
static bool answer_fresh(struct request *r, const struct outcome *outcome)
{
    struct create_op *op = r->state;
    if (!op->creates || !outcome->fresh || outcome->object_count != op->count) {
        return false;
    }
    for (unsigned i = 0; i < op->count; i++) {
        op->object[i].handle = outcome->number + i;
    }
    answer(r, false);
    return true;
}

static void answer_staged(struct request *r)
{
    struct create_op *op = r->state;
    struct blob_header h;
    for (unsigned i = 0; i < op->count; i++) {
        op->object[i].handle = TRANSACTION_STAGED;
        if (blob_parse(buf_bytes(&op->object[i].blob), &h) == ERR_OK) {
            op->object[i].generation = h.generation;
        }
    }
    op->next = 0;
    fetch_attributes(r);
}

void op_create_outcome(struct request *r, enum err e, const struct outcome *outcome)
{
    struct create_op *op = r->state;
    Ringkeep__ObjectCondition condition;
    if (outcome != NULL) {
        r->index = outcome->index;
    }
    if (!request_require(r, e)) {
        return;
    }
    if (r->transaction != 0) {
        answer_staged(r);
        return;
    }
    for (unsigned i = 0; i < op->count; i++) {
        catalogue_drop_object(r->a->catalogue, r->session.keyring_id, op->object[i].object_id);
    }
    if (op_condition_of(r, &condition) != NULL) {
        /* A retry must report the handle of its own write, not that of a later replacement. */
        op->object[0].handle = outcome->number;
    }
    if (!answer_fresh(r, outcome)) {
        request_visible(r, outcome->index, on_visible);
    }
}

void op_create_propose(struct request *r)
{
    const struct create_op *op = r->state;
    Ringkeep__ObjectsCreate m = RINGKEEP__OBJECTS_CREATE__INIT;
    Ringkeep__NewObject rows[LIMIT_OBJECTS_PER_COMMAND], *pointers[LIMIT_OBJECTS_PER_COMMAND];
    for (unsigned i = 0; i < op->count; i++) {
        ringkeep__new_object__init(&rows[i]);
        rows[i].object_id = wire_array(op->object[i].object_id, ID_SIZE);
        rows[i].blob = wire_data(buf_bytes(&op->object[i].blob));
        rows[i].has_tags = op->object[i].has_tags;
        rows[i].tags = wire_array(op->object[i].tags, SEARCH_TAGS);
        pointers[i] = &rows[i];
    }
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.n_objects = op->count;
    m.objects = pointers;
    m.has_needs = op->needs != 0;
    m.needs = op->needs;
    m.has_revokes = m.revokes = op->revokes;
    m.has_lineage = op->lineage.size > 0;
    m.lineage = wire_data(buf_bytes(&op->lineage));
    Ringkeep__ObjectCondition condition;
    Ringkeep__ObjectClaim claim;
    m.condition = op_condition_of(r, &condition);
    m.claim = op_condition_claim(r, &claim);
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_OBJECTS_CREATE, &m, op_create_outcome);
}

enum err op_create_find(const struct request *r,
                        const struct command_origin *origin,
                        struct outcome *out,
                        bool *found)
{
    MESSAGE_SCOPED *arena = NULL;
    struct bytes value;
    void *message = NULL;
    const struct bytes key = bytes_of(origin->request_id, ID_SIZE);
    const enum err e = store_get(r->view, STORE_OUTCOMES, key, &value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    REQUIRE(message_unpack(&ringkeep__outcome_row__descriptor, value, &arena, &message) == ERR_OK,
            ERR_CORRUPT);
    const Ringkeep__OutcomeRow *row = message;
    if (!bytes_equal(wire_bytes(row->client), bytes_of(origin->client, 32)) ||
        !bytes_equal(wire_bytes(row->request_hash), bytes_of(origin->request_hash, 32))) {
        return ERR_OK; /* a different request reused the id, which the applier will refuse */
    }
    *out = (struct outcome){ .error = err_from_wire(row->error),
                             .index = row->index,
                             .number = row->number };
    *found = true;
    return ERR_OK;
}

bool op_create_remembered(struct request *r)
{
    const struct create_op *op = r->state;
    struct outcome known;
    bool found = false;
    if (!request_require(r, op_create_find(r, &op->origin, &known, &found))) {
        return true;
    }
    if (!found) {
        return false;
    }
    Ringkeep__ObjectCondition condition;
    if (op->creates && op_condition_of(r, &condition) == NULL) {
        op_create_outcome(r, known.error, &known);
    } else {
        request_settle_remembered(r, &known, op_create_outcome);
    }
    return true;
}
