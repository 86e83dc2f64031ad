/* SPDX-License-Identifier: Apache-2.0 */
/* Reseals the objects of a backup for a copy of their live keyring. Each row of a batch is replaced
 * by the resealed one. Loop thread, except where restore.h says otherwise. */
#include <string.h>

#include "appliance/backup/restore.h"
#include "proto/key/way.h"
#include "proto/stored/destroys.h"
#include "proto/frame.h"
#include "proto/module.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define RESTRICTION_GROWTH                                                                         \
    (2ul * (RESTRICTION_SIZE + 16u)) /* the attributes, and longer lengths                         \
                                      */

bool restore_copy_is_code(const uint8_t id[ID_SIZE], struct bytes blob)
{
    struct blob_header h;
    return module_owns_id(id) && blob_parse(blob, &h) == ERR_OK && h.kind == BLOB_PUBLIC;
}

enum err restore_copy_next_code(struct restore *x, struct backup_row *out)
{
    for (;;) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        TRY(restore_next_live(x, &row));
        if (!restore_copy_is_code(x->reseal.id, wire_bytes(row->blob))) {
            continue;
        }
        const struct bytes key = bytes_of(x->reseal.cursor.data, 2 * (size_t)ID_SIZE);
        row->handle = x->keyring->next_handle++;
        buf_clear(&x->reseal.blob);
        TRY(message_pack(&x->reseal.blob, row, LIMIT_COMMAND));
        *out = (struct backup_row){ EXPORT_OBJECT, key, buf_bytes(&x->reseal.blob) };
        return ERR_OK;
    }
}

size_t restore_copy_growth(const struct restore *x, const uint8_t id[ID_SIZE])
{
    if (restore_revocation_of(x, id) == REVOKED_NEVER) {
        return RESTRICTION_GROWTH;
    }
    return KMIP_REVOCATION_GROWTH;
}

static void advance(struct restore *x, enum err e);

static Ringkeep__RestoredRow *current(struct restore *x)
{
    return restore_batch_row(x, x->reseal.at);
}

/* Rewrites the current row in place. Only a revocation or a sealed state changes a blob's size. */
static enum err replace_current(struct restore *x, struct bytes blob)
{
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    Ringkeep__ObjectRow row = RINGKEEP__OBJECT_ROW__INIT;
    Ringkeep__RestoredRow *r = current(x);
    TRY(rows_unpack(STORE_OBJECTS, wire_bytes(r->value), &old));
    row.blob = wire_data(blob);
    row.handle = old->handle;
    row.has_failed = old->has_failed;
    row.failed = old->failed;
    if (protobuf_c_message_get_packed_size(&row.base) >
        r->value.len + restore_copy_growth(x, x->reseal.id)) {
        return ERR_TOO_LARGE;
    }
    r->value.len = protobuf_c_message_pack(&row.base, r->value.data);
    memcpy(r->key.data, x->keyring->keyring_id.data, ID_SIZE);
    return ERR_OK;
}

static void on_copied(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    if (e == ERR_OK) {
        e = replace_current(x, reply->section[CORE_OUT(RESTORE_OBJECT, blob)]);
    }
    x->reseal.at++;
    advance(x, e);
}

/* If a rule for all keyrings guards the copy, its key gets only the stricter parts of the state. */
static void on_restricted(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    struct blob_header h;
    if (e != ERR_APPROVAL || blob_parse(buf_bytes(&x->reseal.blob), &h) != ERR_OK) {
        on_copied(x, e, reply);
        return;
    }
    const struct restriction own = {
        .flags = h.use | (h.mark == BLOB_PROTECTED ? RESTRICTION_PROTECTED : 0u)
    };
    e = restore_restrict(x, x->consent.handle[1], restriction_tighten(own, x->reseal.restriction),
                         on_copied);
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

static void on_resealed(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    if (e != ERR_OK || !restriction_is_set(x->reseal.restriction)) {
        on_copied(x, e, reply);
        return;
    }
    e = restore_take_blob(x, reply->section[CORE_OUT(RESTORE_OBJECT, blob)]);
    if (e == ERR_OK) {
        e = restore_restrict(x, x->consent.handle[1], x->reseal.restriction, on_restricted);
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

static enum err copy_current(struct restore *x)
{
    const struct core_request q = { .command = CORE_RESTORE_OBJECT,
                                    .number = x->consent.handle[1] };
    return restore_ask(x, q, on_resealed);
}

/* A named key that is gone gets its last state, even if another key has taken its name. */
static enum err choose_key_state(struct restore *x, const struct key_state *k)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    struct blob_header h;
    uint8_t id[ID_SIZE];
    key_state_id(k, id);
    TRY(restore_find_live(x, x->reseal.id, &live));
    if (live == NULL || blob_parse(wire_bytes(live->blob), &h) != ERR_OK || !id_equal(h.bind, id)) {
        x->reseal.restriction =
            use_tombstone_state(restore_use_of(x, id), clock_wall_s(x->b->a->clock));
    }
    return ERR_OK;
}

static void on_key_record(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    struct key_state k;
    if (e == ERR_OK &&
        key_state_decode(reply->section[CORE_OUT(RESTORE_INSPECT, value)], &k) == ERR_OK) {
        e = choose_key_state(x, &k);
    }
    if (e == ERR_OK) {
        e = copy_current(x);
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

/* Copies an object that was deleted or replaced since the backup, unless it is a revoked
 * credential. */
static enum err copy_unless_revoked(struct restore *x, struct bytes attributes)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    const enum stored_kind stored = stored_kind_of(x->reseal.id, attributes, NULL);
    const enum destroys kind = destroys_of(stored);
    if (stored == STORED_KEY_STATE) {
        return restore_ask(x, (struct core_request){ .command = CORE_RESTORE_INSPECT },
                           on_key_record);
    }
    TRY(restore_find_live(x, x->reseal.id, &live));
    const bool deleted = live == NULL || restore_is_destroyed(x, x->reseal.id);
    if (kind != DESTROYS_LOGIN && (kind != DESTROYS_CREDENTIAL || !deleted)) {
        return copy_current(x);
    }
    x->omitted[OMIT_REVOKED]++;
    restore_batch_remove(x, x->reseal.at);
    advance(x, ERR_OK);
    return ERR_OK;
}

static void on_attributes(void *arg, enum err e, const struct core_reply *reply)
{
    if (e == ERR_OK) {
        e = copy_unless_revoked(arg, reply->section[CORE_OUT(ATTRIBUTES, attributes)]);
    }
    if (e != ERR_OK) {
        restore_object_failed(arg, e);
    }
}

static void on_revoked(void *arg, enum err e, const struct core_reply *reply)
{
    if (e == ERR_OK) {
        e = restore_take_blob(arg, reply->section[CORE_OUT(RESTORE_SETTINGS, blob)]);
    }
    if (e == ERR_OK) {
        e = copy_current(arg);
    }
    if (e != ERR_OK) {
        restore_object_failed(arg, e);
    }
}

/* Copies the KMIP state of an object that has been revoked. */
static enum err copy_as_revoked(struct restore *x, struct bytes state)
{
    struct core_request q = { .command = CORE_RESTORE_SETTINGS };
    const enum kmip_revocation revocation = restore_revocation_of(x, x->reseal.id);
    if (!kmip_revocation_is_missing(state, revocation)) {
        return copy_current(x);
    }
    buf_clear(&x->reseal.state);
    TRY(kmip_revocation_add(state, revocation, clock_wall_s(x->b->a->clock), &x->reseal.state));
    x->reseal.revoked++;
    q.section[CORE_IN(RESTORE_SETTINGS, value)] = buf_bytes(&x->reseal.state);
    return restore_ask(x, q, on_revoked);
}

static void on_state(void *arg, enum err e, const struct core_reply *reply)
{
    if (e == ERR_OK) {
        e = copy_as_revoked(arg, reply->section[CORE_OUT(RESTORE_INSPECT, value)]);
    }
    if (e != ERR_OK) {
        restore_object_failed(arg, e);
    }
}

/* The live key's state may be newer than the backup's. */
static void on_live_attributes(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    bool is_record = false;
    if (e == ERR_OK) {
        const struct bytes attributes = reply->section[CORE_OUT(ATTRIBUTES, attributes)];
        WAY_ASSERT(RESTORE, LATER, INHERITED);
        x->reseal.restriction = restriction_of(attributes);
        is_record = stored_kind_of(x->reseal.id, attributes, NULL) == STORED_KEY_STATE;
    }
    if (e == ERR_OK || e == ERR_REFUSED || e == ERR_FAULT) { /* the live key may be damaged */
        e = restore_load_row(x, current(x));
    }
    if (e == ERR_OK && is_record) {
        e = restore_ask(x, (struct core_request){ .command = CORE_RESTORE_INSPECT }, on_key_record);
    } else if (e == ERR_OK) {
        e = copy_current(x);
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

static enum err begin_object(struct restore *x)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    const struct core_request q = { .command = CORE_ATTRIBUTES };
    TRY(restore_load_row(x, current(x)));
    x->reseal.restriction =
        use_tombstone_state(restore_use_of(x, x->reseal.id), clock_wall_s(x->b->a->clock));
    if (restore_revocation_of(x, x->reseal.id) != REVOKED_NEVER) {
        return restore_ask(x, (struct core_request){ .command = CORE_RESTORE_INSPECT }, on_state);
    }
    TRY(restore_find_live(x, x->reseal.id, &live));
    if (live != NULL && blob_mark(wire_bytes(live->blob)) != BLOB_UNMARKED &&
        !bytes_equal(wire_bytes(live->blob), buf_bytes(&x->reseal.blob))) {
        TRY(restore_take_blob(x, wire_bytes(live->blob)));
        return restore_ask(x, q, on_live_attributes);
    }
    if (live != NULL && live->handle == x->reseal.handle) {
        return copy_current(x);
    }
    return restore_ask(x, q, on_attributes);
}

static void advance(struct restore *x, enum err e)
{
    if (e == ERR_OK && current(x) == NULL) {
        restore_batch_ready(x);
        return;
    }
    if (e == ERR_OK) {
        e = begin_object(x);
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

void restore_copy_batch(struct restore *x)
{
    x->reseal.at = 0;
    advance(x, ERR_OK);
}
