/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for objects. Each is a sealed blob stored under keyring id || object id,
 * with a handle that no other object of its keyring ever gets. Only the cleartext headers are
 * examined. */
#include "keyring/apply/internal.h"

#include <string.h>

#include "base/mutant.h"
#include "command.pb-c.h"
#include "keyring/apply/revocation.h"
#include "keyring/store/deleted.h"
#include "keyring/store/changes.h"
#include "keyring/store/query.h"
#include "keyring/store/tags.h"
#include "keyring/store/destroyers.h"
#include "proto/stored/destroys.h"
#include "proto/stored/key_lineage.h"
#include "proto/transaction.h"
#include "proto/version.h"
#include "sks/blob.h"

/* Loads the keyring's row. Returns ERR_WRONG_STATE unless the keyring is active. */
static enum err get_active_keyring(struct apply *a,
                                   ProtobufCBinaryData keyring_id,
                                   Ringkeep__KeyringRow **out)
{
    if (!apply_sized(keyring_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, wire_bytes(keyring_id), out));
    REQUIRE((*out)->active, ERR_WRONG_STATE);
    return ERR_OK;
}

/* Checks that the blob is a token or public object whose header names this keyring and object. */
static enum err check_blob(ProtobufCBinaryData blob,
                           ProtobufCBinaryData keyring_id,
                           ProtobufCBinaryData object_id,
                           struct blob_header *out)
{
    if (!apply_sized(object_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(blob_parse(wire_bytes(blob), out));
    const bool stored_kind = out->kind == BLOB_TOKEN || out->kind == BLOB_PUBLIC;
    const bool ours =
        apply_is_id(keyring_id, out->keyring_id) && apply_is_id(object_id, out->object_id);
    REQUIRE(stored_kind && ours, ERR_REFUSED);
    return ERR_OK;
}

/* Refuses a blob sealed under an outdated keyring key, which comes from an earlier login at a
 * member that had not seen the new key. No core could ever open it, so that login is ended. */
static enum err check_key(const struct apply *a,
                          const Ringkeep__KeyringRow *keyring,
                          const struct blob_header *h)
{
    const bool other =
        keyring->has_kk_id && h->kind == BLOB_TOKEN && !apply_is_id(keyring->kk_id, h->kk_id);
    if (other && !mutant(foreign_key)) {
        return ERR_TICKET_EXPIRED;
    }
    return apply_rollover_object(a, keyring, h->smk_id);
}

static enum err check_tags(bool present, ProtobufCBinaryData tags)
{
    REQUIRE(!present || apply_sized(tags, SEARCH_TAGS), ERR_MALFORMED);
    return ERR_OK;
}

static struct rows_key object_key(ProtobufCBinaryData keyring_id, ProtobufCBinaryData object_id)
{
    return rows_key_pair(wire_bytes(keyring_id), wire_bytes(object_id));
}

static enum err write_keyring(struct apply *a,
                              const Ringkeep__KeyringRow *old,
                              uint64_t count,
                              uint64_t handles)
{
    Ringkeep__KeyringRow row = *old;
    row.object_count = count;
    row.next_handle = old->next_handle + handles;
    row.changed_index = a->index;
    return rows_put(a->t, STORE_KEYRINGS, wire_bytes(old->keyring_id), &row);
}

static enum err check_condition(struct apply *a,
                                ProtobufCBinaryData keyring_id,
                                const Ringkeep__ObjectCondition *condition)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    if (condition == NULL) {
        return ERR_OK;
    }
    if (!apply_sized(condition->object_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    const struct rows_key key = object_key(keyring_id, condition->object_id);
    const enum err e = rows_get_object(a->v, rows_key_bytes(&key), &row);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (e == ERR_OK && a->together != 0 && condition->handle == TRANSACTION_STAGED) {
        return ERR_OK; /* an earlier step of this command has written it */
    }
    /* The daemon skips the core's checks for a handle that is gone, so it must never match again.
     */
    REQUIRE(e != ERR_OK || !row->has_returned, ERR_CONFLICT);
    REQUIRE(condition->handle == (e == ERR_OK ? row->handle : 0), ERR_CONFLICT);
    return ERR_OK;
}

/* -- create -------------------------------------------------------------------------------- */

static enum err check_new_object(struct apply *a,
                                 const Ringkeep__KeyringRow *keyring,
                                 const Ringkeep__NewObject *object)
{
    struct blob_header h;
    TRY(check_blob(object->blob, keyring->keyring_id, object->object_id, &h));
    TRY(check_key(a, keyring, &h));
    TRY(check_tags(object->has_tags, object->tags));
    if (h.generation != 1) {
        return ERR_REFUSED;
    }
    const struct rows_key key = object_key(keyring->keyring_id, object->object_id);
    const enum err e = rows_exist(a->v, STORE_OBJECTS, rows_key_bytes(&key));
    REQUIRE(e != ERR_OK, ERR_EXISTS);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Refuses a key whose algorithm some member's core lacks (docs/internals/replication.md 26). */
static enum err check_algorithms(struct apply *a, const Ringkeep__ObjectsCreate *create)
{
    unsigned all = 0;
    if (!create->has_needs) {
        return ERR_OK;
    }
    TRY(query_abilities(a->v, &all));
    REQUIRE((create->needs & ~all) == 0, ERR_ABILITY);
    return ERR_OK;
}

static enum err check_claim(struct apply *a, const Ringkeep__ObjectsCreate *create)
{
    const Ringkeep__ObjectClaim *claim = create->claim;
    const Ringkeep__NewObject *first = create->objects[0];
    if (claim == NULL) {
        return ERR_OK;
    }
    REQUIRE(first->has_tags && search_claim_is_valid(claim->attribute, claim->known.len),
            ERR_MALFORMED);
    return tags_check_claim(a->v, create->keyring_id.data,
                            first->tags.data + (size_t)claim->attribute * SEARCH_TAG,
                            wire_bytes(claim->known));
}

static enum err check_create(struct apply *a,
                             const Ringkeep__ObjectsCreate *create,
                             const Ringkeep__KeyringRow *keyring)
{
    if (create->n_objects == 0 || create->n_objects > LIMIT_OBJECTS_PER_COMMAND) {
        return ERR_MALFORMED;
    }
    TRY(check_algorithms(a, create));
    for (size_t i = 0; i < create->n_objects; i++) {
        TRY(check_new_object(a, keyring, create->objects[i]));
        for (size_t j = 0; j < i; j++) {
            if (apply_same(create->objects[i]->object_id, create->objects[j]->object_id)) {
                return ERR_EXISTS;
            }
        }
    }
    TRY(check_claim(a, create));
    REQUIRE(apply_objects_charged(a, keyring) + create->n_objects <= LIMIT_OBJECTS_PER_KEYRING,
            ERR_FULL);
    return ERR_OK;
}

/* Records a change for incremental searches. generation 0 means destroyed. */
static enum err note_change(struct apply *a,
                            ProtobufCBinaryData keyring_id,
                            ProtobufCBinaryData object_id,
                            uint64_t handle,
                            uint64_t generation,
                            bool is_private)
{
    struct change c = {
        .index = a->index, .handle = handle, .generation = generation, .is_private = is_private
    };
    memcpy(c.object_id, object_id.data, ID_SIZE);
    return changes_note(a->t, wire_bytes(keyring_id), &c);
}

static enum err write_object(struct apply *a,
                             ProtobufCBinaryData keyring_id,
                             const Ringkeep__NewObject *object,
                             uint64_t handle,
                             bool created)
{
    Ringkeep__ObjectRow row = RINGKEEP__OBJECT_ROW__INIT;
    const struct rows_key key = object_key(keyring_id, object->object_id);
    const struct rows_key handle_key = rows_key_number(wire_bytes(keyring_id), handle);
    struct blob_header h;
    TRY(blob_parse(wire_bytes(object->blob), &h));
    row.blob = object->blob;
    row.handle = handle;
    TRY(rows_put(a->t, STORE_OBJECTS, rows_key_bytes(&key), &row));
    TRY(store_txn_put(a->t, STORE_HANDLES, rows_key_bytes(&handle_key),
                      wire_bytes(object->object_id)));
    TRY(apply_tombstone_cancel(a, &key, h.generation));
    TRY(apply_purged_stored(a, &h));
    TRY(apply_tombstone_use(a, &h));
    TRY(apply_uses_begin(a, wire_bytes(keyring_id), handle, created));
    if (object->has_tags) {
        TRY(tags_put(a->t, keyring_id.data, handle, wire_bytes(object->tags)));
        TRY(tags_advance(a->t, keyring_id.data, LIMIT_OBJECTS_PER_COMMAND));
    }
    return note_change(a, keyring_id, object->object_id, handle, h.generation,
                       h.kind != BLOB_PUBLIC);
}

/* Replaces an object, which keeps its id and gets a new handle. Unless the command revokes the old
 * value, a restore can bring that value back. */
static enum err replace_object(struct apply *a,
                               const Ringkeep__ObjectsCreate *create,
                               Ringkeep__KeyringRow *keyring)
{
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    const Ringkeep__NewObject *object = create->objects[0];
    struct blob_header h;
    struct key_state lineage = { 0 };
    if (create->has_lineage) {
        TRY(key_lineage_decode(wire_bytes(create->lineage), &lineage));
    }
    const enum err e = check_new_object(a, keyring, object);
    if (e == ERR_EXISTS) {
        TRY(check_algorithms(a, create));
    } else {
        TRY(e);
    }
    const struct rows_key key = object_key(create->keyring_id, object->object_id);
    TRY(rows_get_object(a->v, rows_key_bytes(&key), &old));
    /* The core passes a state on only if it saw the old blob, which a lagging member lacks. */
    REQUIRE(blob_mark(wire_bytes(old->blob)) == BLOB_UNMARKED ||
                blob_mark(wire_bytes(object->blob)) != BLOB_UNMARKED,
            ERR_CONFLICT);
    TRY(apply_partition_charge(keyring, object->blob.len, old->blob.len));
    const bool was_private =
        blob_parse(wire_bytes(old->blob), &h) != ERR_OK || h.kind != BLOB_PUBLIC;
    const struct rows_key handle_key = rows_key_number(wire_bytes(create->keyring_id), old->handle);
    a->out->number = keyring->next_handle;
    a->out->object_count = 1;
    apply_rollover_forget(a, keyring, wire_bytes(old->blob));
    memcpy(a->out->object_ids[0], object->object_id.data, ID_SIZE);
    TRY(store_txn_delete(a->t, STORE_HANDLES, rows_key_bytes(&handle_key)));
    TRY(apply_row_forget(a, STORE_ROTATIONS, rows_key_bytes(&handle_key)));
    TRY(tags_remove(a->t, create->keyring_id.data, old->handle));
    TRY(apply_uses_forget(a, wire_bytes(create->keyring_id), old->handle));
    TRY(note_change(a, create->keyring_id, object->object_id, old->handle, 0, was_private));
    if (create->revokes) {
        TRY(apply_tombstone_revoke(a, &key, old));
    }
    TRY(write_object(a, create->keyring_id, object, keyring->next_handle, true));
    TRY(apply_tombstone_absent(a, wire_bytes(object->blob), &lineage));
    return write_keyring(a, keyring, keyring->object_count, 1);
}

enum err apply_objects_create(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectsCreate *create = c->objects_create;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    TRY(get_active_keyring(a, create->keyring_id, &keyring));
    TRY(check_condition(a, create->keyring_id, create->condition));
    if (revocation_replaces(create)) {
        return replace_object(a, create, keyring);
    }
    TRY(check_create(a, create, keyring));
    for (size_t i = 0; i < create->n_objects; i++) {
        TRY(apply_partition_charge(keyring, create->objects[i]->blob.len, 0));
    }
    a->out->number = keyring->next_handle;
    a->out->object_count = (unsigned)create->n_objects;
    for (size_t i = 0; i < create->n_objects; i++) {
        memcpy(a->out->object_ids[i], create->objects[i]->object_id.data, ID_SIZE);
        TRY(write_object(a, create->keyring_id, create->objects[i], keyring->next_handle + i,
                         true));
    }
    return write_keyring(a, keyring, keyring->object_count + create->n_objects, create->n_objects);
}

/* -- insert -------------------------------------------------------------------------------- */

/* Validates object i, and sets *is_new unless the keyring or an earlier object has its id. */
static enum err check_inserted(struct apply *a,
                               const Ringkeep__KeyringRow *keyring,
                               const Ringkeep__ObjectsCreate *m,
                               size_t i,
                               bool *is_new)
{
    const Ringkeep__NewObject *object = m->objects[i];
    struct blob_header h;
    TRY(check_blob(object->blob, m->keyring_id, object->object_id, &h));
    TRY(check_key(a, keyring, &h));
    TRY(check_tags(object->has_tags, object->tags));
    const struct rows_key key = object_key(m->keyring_id, object->object_id);
    const enum err e = rows_exist(a->v, STORE_OBJECTS, rows_key_bytes(&key));
    *is_new = e == ERR_NOTFOUND;
    for (size_t j = 0; j < i && *is_new; j++) {
        *is_new = !apply_same(object->object_id, m->objects[j]->object_id);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* The outcome's number is the first handle if every object is new, and otherwise 0. */
enum err apply_objects_insert(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectsCreate *m = c->objects_insert;
    const Ringkeep__NewObject *added[LIMIT_CONTAINER_OBJECTS];
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    size_t count = 0;
    TRY(get_active_keyring(a, m->keyring_id, &keyring));
    if (m->n_objects == 0 || m->n_objects > LIMIT_CONTAINER_OBJECTS) {
        return ERR_MALFORMED;
    }
    TRY(check_algorithms(a, m));
    for (size_t i = 0; i < m->n_objects; i++) {
        bool is_new = false;
        TRY(check_inserted(a, keyring, m, i, &is_new));
        if (!is_new) {
            continue;
        }
        TRY(apply_partition_charge(keyring, m->objects[i]->blob.len, 0));
        added[count++] = m->objects[i];
    }
    if (apply_objects_charged(a, keyring) + count > LIMIT_OBJECTS_PER_KEYRING) {
        return ERR_FULL;
    }
    a->out->number = count == m->n_objects ? keyring->next_handle : 0;
    for (size_t i = 0; i < count; i++) {
        TRY(write_object(a, m->keyring_id, added[i], keyring->next_handle + i, false));
    }
    if (count == 0) {
        return ERR_OK;
    }
    return write_keyring(a, keyring, keyring->object_count + count, count);
}

/* -- restore ------------------------------------------------------------------------------- */

static enum err set_history(struct apply *a,
                            const struct rows_key *key,
                            uint32_t failed,
                            uint64_t returned)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    TRY(rows_get_object(a->v, rows_key_bytes(key), &row));
    row->has_failed = failed > 0;
    row->failed = failed;
    row->has_failed_s = failed > 0 && a->cluster->cluster_version >= COMMAND_WITH_KEY_DELAYS;
    row->failed_s = a->stamp; /* so that destroying and undeleting a key skips no delay */
    row->has_returned = returned > 0;
    row->returned = returned;
    return rows_put(a->t, STORE_OBJECTS, rows_key_bytes(key), row);
}

/* Checks an object of any generation, whose id must be free. */
static enum err check_returning(struct apply *a,
                                const Ringkeep__KeyringRow *keyring,
                                const Ringkeep__NewObject *object)
{
    struct blob_header h;
    TRY(check_blob(object->blob, keyring->keyring_id, object->object_id, &h));
    TRY(check_tags(object->has_tags, object->tags));
    TRY(check_key(a, keyring, &h));
    const struct rows_key key = object_key(keyring->keyring_id, object->object_id);
    const enum err e = rows_exist(a->v, STORE_OBJECTS, rows_key_bytes(&key));
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return ERR_EXISTS;
    }
    return ERR_OK;
}

enum err apply_object_restore(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectRestore *m = c->object_restore;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    TRY(get_active_keyring(a, m->keyring_id, &keyring));
    TRY(check_returning(a, keyring, m->object));
    const struct rows_key key = object_key(m->keyring_id, m->object->object_id);
    if (apply_objects_charged(a, keyring) >= LIMIT_OBJECTS_PER_KEYRING) {
        return ERR_FULL;
    }
    TRY(apply_partition_charge(keyring, m->object->blob.len, 0));
    a->out->number = keyring->next_handle;
    TRY(write_object(a, m->keyring_id, m->object, keyring->next_handle, false));
    if (m->failed > 0) {
        TRY(set_history(a, &key, m->failed, 0));
    }
    if (m->has_destroyed_s) {
        TRY(apply_tombstone_restore(a, &key, m->destroyed_s));
    }
    return write_keyring(a, keyring, keyring->object_count + 1, 1);
}

/* An object keeps its handle, which running applications hold. A record does not, because its
 * handle is its revision. The core restarts a record's generation, and raises any other. */
static bool keeps_handle(const Ringkeep__ObjectRow *deleted, const Ringkeep__NewObject *object)
{
    struct blob_header before, now;
    return blob_parse(wire_bytes(deleted->blob), &before) == ERR_OK &&
           blob_parse(wire_bytes(object->blob), &now) == ERR_OK &&
           id_equal(before.object_id, now.object_id) && now.generation > before.generation;
}

enum err apply_object_undelete(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectUndelete *m = c->object_undelete;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__DeletedObjectRow *deleted = NULL;
    TRY(get_active_keyring(a, m->keyring_id, &keyring));
    TRY(deleted_get(a->v, m->keyring_id.data, m->number, &deleted));
    TRY(check_returning(a, keyring, m->object));
    REQUIRE(keyring->object_count < LIMIT_OBJECTS_PER_KEYRING, ERR_FULL);
    TRY(apply_partition_charge(keyring, m->object->blob.len, apply_deleted_charged(a, deleted)));
    const bool keeps = keeps_handle(deleted->object, m->object);
    const uint64_t handle = keeps ? deleted->object->handle : keyring->next_handle;
    const uint64_t returned = keeps ? keyring->next_handle : 0;
    const struct rows_key key = object_key(m->keyring_id, m->object->object_id);
    a->out->number = handle;
    TRY(apply_deleted_remove(a, keyring, m->number, deleted));
    if (!keeps) {
        TRY(apply_uses_forget(a, wire_bytes(m->keyring_id), deleted->object->handle));
    }
    TRY(write_object(a, m->keyring_id, m->object, handle, false));
    if (!m->object->has_tags) {
        TRY(tags_invalidate(a->t, m->keyring_id.data, handle));
    }
    TRY(set_history(a, &key, deleted->object->failed, returned));
    return write_keyring(a, keyring, keyring->object_count + 1, 1);
}

/* -- update and destroy ---------------------------------------------------------------------- */

static enum err load_object(struct apply *a,
                            const struct rows_key *key,
                            Ringkeep__ObjectRow **out,
                            struct blob_header *h)
{
    TRY(rows_get_object(a->v, rows_key_bytes(key), out));
    REQUIRE(blob_parse(wire_bytes((*out)->blob), h) == ERR_OK, ERR_CORRUPT);
    return ERR_OK;
}

enum err apply_object_update(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectUpdate *update = c->object_update;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    struct blob_header fresh, stored;
    TRY(get_active_keyring(a, update->keyring_id, &keyring));
    TRY(check_blob(update->blob, update->keyring_id, update->object_id, &fresh));
    TRY(check_key(a, keyring, &fresh));
    TRY(check_tags(update->has_tags, update->tags));
    const struct rows_key key = object_key(update->keyring_id, update->object_id);
    TRY(load_object(a, &key, &old, &stored));
    if (fresh.generation != update->generation ||
        (fresh.generation != stored.generation + 1 && !mutant(any_generation)) ||
        fresh.kind != stored.kind) {
        return ERR_REFUSED;
    }
    TRY(apply_partition_charge(keyring, update->blob.len, old->blob.len));
    Ringkeep__ObjectRow row = *old;
    row.blob = update->blob;
    if (update->forget_refused) {
        row.n_refused = 0;
    }
    apply_rollover_forget(a, keyring, wire_bytes(old->blob));
    a->out->number = fresh.generation;
    TRY(rows_put(a->t, STORE_OBJECTS, rows_key_bytes(&key), &row));
    if (fresh.use != stored.use) {
        TRY(apply_tombstone_use(a, &fresh));
    }
    if (update->has_tags) {
        TRY(tags_put(a->t, update->keyring_id.data, old->handle, wire_bytes(update->tags)));
    } else {
        TRY(tags_invalidate(a->t, update->keyring_id.data, old->handle));
    }
    TRY(note_change(a, update->keyring_id, update->object_id, old->handle, fresh.generation,
                    fresh.kind != BLOB_PUBLIC));
    return write_keyring(a, keyring, keyring->object_count, 0);
}

/* A member that lags may have had the core check the object before its deletion was denied. */
static bool has_unchecked_state(const Ringkeep__ObjectDestroy *destroy,
                                const Ringkeep__ObjectRow *row)
{
    struct blob_header h;
    return destroy->has_generation && blob_parse(wire_bytes(row->blob), &h) == ERR_OK &&
           h.mark != BLOB_UNMARKED && h.generation != destroy->generation;
}

enum err apply_object_destroy(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectDestroy *destroy = c->object_destroy;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    if (!apply_sized(destroy->keyring_id, ID_SIZE) || !apply_sized(destroy->object_id, ID_SIZE) ||
        destroy->destroys >= DESTROYS_KINDS ||
        (destroy->has_destroyer && destroy->destroyer.len != sizeof(struct copy_destroyer))) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, wire_bytes(destroy->keyring_id), &keyring));
    TRY(check_condition(a, destroy->keyring_id, destroy->condition));
    const struct rows_key key = object_key(destroy->keyring_id, destroy->object_id);
    TRY(rows_get_object(a->v, rows_key_bytes(&key), &old));
    REQUIRE(blob_mark(wire_bytes(old->blob)) != BLOB_PROTECTED ||
                destroy->destroys == DESTROYS_DAMAGED,
            ERR_KEY_PROTECTED);
    REQUIRE(!has_unchecked_state(destroy, old), ERR_CONFLICT);
    if (keyring->object_count == 0) {
        return ERR_CORRUPT;
    }
    const struct rows_key handle_key =
        rows_key_number(wire_bytes(destroy->keyring_id), old->handle);
    struct blob_header h;
    if (blob_parse(wire_bytes(old->blob), &h) != ERR_OK) {
        h.kind = BLOB_TOKEN; /* a corrupt object must still be destroyable */
    }
    a->out->number = old->handle;
    const uint64_t number = keyring->next_handle;
    TRY(apply_deleted_dispose(a, keyring, destroy, old));
    TRY(store_txn_delete(a->t, STORE_OBJECTS, rows_key_bytes(&key)));
    TRY(store_txn_delete(a->t, STORE_HANDLES, rows_key_bytes(&handle_key)));
    TRY(apply_row_forget(a, STORE_ROTATIONS, rows_key_bytes(&handle_key)));
    TRY(tags_remove(a->t, destroy->keyring_id.data, old->handle));
    TRY(apply_tombstone_destroy(a, destroy, old, number));
    if (destroy->has_destroyer) {
        TRY(destroyers_put(a->t, wire_bytes(destroy->keyring_id),
                           (const struct copy_destroyer *)destroy->destroyer.data));
    }
    TRY(note_change(a, destroy->keyring_id, destroy->object_id, old->handle, 0,
                    h.kind != BLOB_PUBLIC));
    return write_keyring(a, keyring, keyring->object_count - (mutant(count_kept) ? 0 : 1), 0);
}

/* -- the resealer's batches ------------------------------------------------------------------ */

static enum err check_reseal(const Ringkeep__ObjectsReseal *reseal)
{
    if (!apply_sized(reseal->keyring_id, ID_SIZE) || reseal->n_objects > LIMIT_RESEAL_BATCH) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < reseal->n_objects; i++) {
        if (!apply_sized(reseal->objects[i]->object_id, ID_SIZE)) {
            return ERR_MALFORMED;
        }
        TRY(check_tags(reseal->objects[i]->has_tags, reseal->objects[i]->tags));
    }
    return ERR_OK;
}

/* Whether the object has these tags already, except perhaps the last one. */
static bool completes_tags(const struct apply *a,
                           const uint8_t *keyring_id,
                           const Ringkeep__ResealedObject *object)
{
    struct bytes old;
    if (a->cluster->cluster_version < COMMAND_WITH_TRANSACTIONS || !object->has_tags) {
        return false;
    }
    return tags_get(a->v, keyring_id, object->handle, &old) == ERR_OK && old.size == SEARCH_TAGS &&
           memcmp(old.data, object->tags.data, SEARCH_TAGS - SEARCH_TAG) == 0;
}

/* Stores an object's search tags, unless it has changed since the resealer read it. */
static enum err reseal_object(struct apply *a,
                              ProtobufCBinaryData keyring_id,
                              const Ringkeep__ResealedObject *object)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    const struct rows_key key = object_key(keyring_id, object->object_id);
    const enum err e = load_object(a, &key, &row, &h);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (row->handle != object->handle || h.generation != object->generation) {
        return ERR_OK;
    }
    /* Keep existing tags: an SMK rollover writes newer ones without changing the generation. */
    enum err tagged = ERR_NOTFOUND;
    if (a->cluster->rollover != NULL && !completes_tags(a, keyring_id.data, object)) {
        tagged = tags_exist(a->v, keyring_id.data, row->handle);
    }
    if (tagged != ERR_NOTFOUND) {
        return tagged;
    }
    a->out->number++;
    return tags_put(a->t, keyring_id.data, row->handle,
                    object->has_tags ? wire_bytes(object->tags) : bytes_of(NULL, 0));
}

/* No attribute changes, so the keyring's changed_index stays and clients' caches remain valid. */
enum err apply_objects_reseal(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectsReseal *reseal = c->objects_reseal;
    TRY(check_reseal(reseal));
    TRY(rows_exist(a->v, STORE_KEYRINGS, wire_bytes(reseal->keyring_id)));
    for (size_t i = 0; i < reseal->n_objects; i++) {
        TRY(reseal_object(a, reseal->keyring_id, reseal->objects[i]));
    }
    return tags_advance(a->t, reseal->keyring_id.data, LIMIT_RESEAL_SCAN);
}
