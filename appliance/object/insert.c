/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the objects that the core unpacked from a container. Session objects go back to the client
 * without a log write. If the keyring had some of the ids already, the reply gives no handles, and
 * the client reads the objects as they are stored. */
#include <sys/param.h>

#include "appliance/object/transfer.h"
#include "appliance/request/create.h"
#include "appliance/request/staging.h"
#include "keyring/store/rows.h"
#include "keyring/store/tombstones.h"
#include "proto/key/container.h"
#include "proto/stored/use_tombstone.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define MAX_OBJECTS LIMIT_CONTAINER_OBJECTS

struct insertion {
    struct buf blobs, attributes;
    struct command_origin origin;
    size_t count, stored;
    uint8_t id[MAX_OBJECTS][ID_SIZE];
    Ringkeep__ObjectInfo info[MAX_OBJECTS];
    ProtobufCBinaryData carried[MAX_OBJECTS]; /* session objects' blobs; empty for token objects */
};

static void drop(void *state)
{
    struct insertion *x = state;
    buf_drop(&x->blobs);
    buf_drop(&x->attributes);
}

static void answer(struct request *r, uint64_t handle)
{
    struct insertion *x = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    Ringkeep__ObjectInfo *list[MAX_OBJECTS];
    for (size_t i = 0; i < x->count; i++) {
        x->info[i].handle = handle != 0 && x->carried[i].len == 0 ? handle++ : 0;
        if (r->transaction != 0 && staging_has(r, x->id[i])) {
            x->info[i].handle = TRANSACTION_STAGED;
        }
        list[i] = &x->info[i];
    }
    reply.n_objects = reply.n_blobs = x->count;
    reply.objects = list;
    reply.blobs = x->carried;
    reply.has_data = 1;
    reply.data = wire_data(buf_bytes(&x->attributes));
    request_reply(r, &reply);
}

static void on_outcome(struct request *r, enum err e, const struct outcome *outcome)
{
    if (e != ERR_OK || outcome == NULL) {
        request_fail(r, e != ERR_OK ? e : ERR_UNKNOWN_OUTCOME);
        return;
    }
    r->index = outcome->index;
    answer(r, outcome->fresh ? outcome->number : 0);
}

/* Parses the core's reply into x, and fills a row per token object. The rows point into both. */
static enum err parse_objects(struct insertion *x,
                              const struct core_reply *core,
                              Ringkeep__NewObject *rows)
{
    const struct bytes tags = core->section[CORE_OUT(BLOB_INSERT, tags)];
    TRY(buf_append(&x->blobs, core->section[CORE_OUT(BLOB_INSERT, blobs)], LIMIT_RING_LARGE));
    TRY(buf_append(&x->attributes, core->section[CORE_OUT(BLOB_INSERT, attributes)],
                   LIMIT_RING_LARGE));
    struct bytes list = buf_bytes(&x->blobs), blob;
    for (size_t i = 0; container_list_next(&list, &blob); x->count = ++i) {
        struct blob_header h = { .kind = BLOB_SESSION }; /* a preview omits blobs */
        if (i == MAX_OBJECTS || tags.size < (i + 1) * SEARCH_TAGS ||
            (blob.size > 0 && blob_parse(blob, &h) != ERR_OK)) {
            return ERR_PROTOCOL;
        }
        memcpy(x->id[i], h.object_id, ID_SIZE);
        ringkeep__object_info__init(&x->info[i]);
        x->info[i].object_id = wire_array(x->id[i], ID_SIZE);
        x->info[i].generation = h.generation;
        x->info[i].is_private = h.kind != BLOB_PUBLIC;
        if (h.kind == BLOB_SESSION) {
            x->carried[i] = wire_data(blob);
            continue;
        }
        Ringkeep__NewObject *row = &rows[x->stored++];
        ringkeep__new_object__init(row);
        row->object_id = x->info[i].object_id;
        row->blob = wire_data(blob);
        row->has_tags = 1;
        row->tags = wire_array(tags.data + i * SEARCH_TAGS, SEARCH_TAGS);
    }
    return ERR_OK;
}

struct keyring_view {
    const struct store_view *view;
    struct bytes id;
};

/* A tombstone that cannot be read counts, so that the key does not become usable. */
static bool has_tombstone(const void *arg, const uint8_t id[ID_SIZE])
{
    const struct keyring_view *k = arg;
    const struct rows_key key = rows_key_pair(k->id, bytes_of(id, ID_SIZE));
    struct tombstone_index index;
    return tombstones_find(k->view, rows_key_bytes(&key), &index) != ERR_OK || index.position != 0;
}

/* Refuses a copy that would give a disabled key more use, under its own id or a new one. */
static enum err check_state(const struct keyring_view *k,
                            struct bytes blob,
                            const uint8_t *former_id)
{
    struct blob_header h;
    TRY(blob_parse(blob, &h));
    const bool is_renamed = !id_equal(former_id, h.object_id);
    const struct rows_key key = rows_key_pair(k->id, bytes_of(h.object_id, ID_SIZE));
    const uint32_t own = use_tombstone_find(h.object_id, has_tombstone, k);
    const uint32_t former = is_renamed ? use_tombstone_find(former_id, has_tombstone, k) : 0;
    REQUIRE(restriction_covers(h.use, restriction_stricter(own, former)) ||
                rows_exist(k->view, STORE_OBJECTS, rows_key_bytes(&key)) == ERR_OK,
            ERR_KEY_DISABLED);
    return ERR_OK;
}

static enum err check_states(const struct request *r,
                             const Ringkeep__NewObject *rows,
                             struct bytes tags)
{
    STORE_VIEW_SCOPED *view = NULL;
    const struct insertion *x = r->state;
    const bool renames = tags.size == x->count * (SEARCH_TAGS + ID_SIZE);
    TRY(store_view_open(r->a->store, &view));
    const struct keyring_view k = { view, bytes_of(r->session.keyring_id, ID_SIZE) };
    for (size_t i = 0, row = 0; i < x->count && row < x->stored; i++) {
        const uint8_t *former_id =
            renames ? tags.data + x->count * SEARCH_TAGS + i * ID_SIZE : x->id[i];
        if (x->carried[i].len == 0) {
            TRY(check_state(&k, wire_bytes(rows[row++].blob), former_id));
        }
    }
    return ERR_OK;
}

static enum err insert(struct request *r, const struct core_reply *core)
{
    const Ringkeep__Transfer *request = r->message;
    struct insertion *x = r->state;
    Ringkeep__NewObject rows[MAX_OBJECTS] = { 0 }, *list[MAX_OBJECTS];
    Ringkeep__ObjectsCreate m = RINGKEEP__OBJECTS_CREATE__INIT;
    const uint32_t needs = (uint32_t)core->number & ~CORE_NEEDS_KEY_RULES;
    TRY(parse_objects(x, core, rows));
    if (needs != core->number) {
        TRY(op_require_key_rules(r));
    }
    if (x->stored == 0) {
        TRY(op_create_check_abilities(r, needs));
        answer(r, 0);
        return ERR_OK;
    }
    if (request->write == NULL) {
        return ERR_PROHIBITED;
    }
    if (r->type ==
        FRAME_BLOB) { /* a clone's state may be the newer one, which the client decides */
        TRY(check_states(r, rows, core->section[CORE_OUT(BLOB_INSERT, tags)]));
    }
    const struct bytes ids = bytes_of(x->id, x->count * ID_SIZE);
    TRY(op_create_origin(r, request->write, &ids, 1, &x->origin));
    for (size_t i = 0; i < x->stored; i++) {
        list[i] = &rows[i];
    }
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.n_objects = x->stored;
    m.objects = list;
    m.has_needs = needs != 0;
    m.needs = needs;
    request_propose(r, &x->origin, RINGKEEP__COMMAND__OP_OBJECTS_INSERT, &m, on_outcome);
    return ERR_OK;
}

void transfer_insert(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK && request_state(r, sizeof(struct insertion), drop) == NULL) {
        return;
    }
    if (e == ERR_OK) {
        e = insert(r, core);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}
