/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers what was purged by command, until it returns (keyring/store/purged.h). */
#include "keyring/store/purged.h"

#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/last_use.h"
#include "proto/stored/destroys.h"
#include "proto/stored/key_state.h"
#include "proto/version.h"

static const struct bytes none;

static struct rows_key key_of(const uint8_t *keyring_id, const uint8_t *id)
{
    return rows_key_pair(bytes_of(keyring_id, ID_SIZE), bytes_of(id, ID_SIZE));
}

/* *out stays NULL if there is no such row. */
static enum err find(const struct apply *a, struct rows_key key, Ringkeep__PurgedRow **out)
{
    const enum err e = rows_get_purged(a->v, rows_key_bytes(&key), out);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static struct rows_key reversed(struct bytes key)
{
    return key_of(key.data + ID_SIZE, key.data);
}

static enum err forget(struct apply *a, struct rows_key key)
{
    ROW_SCOPED Ringkeep__PurgedRow *row = NULL;
    TRY(find(a, key, &row));
    if (row == NULL) {
        return ERR_OK;
    }
    const struct rows_key order = rows_key_order(row->purged_s, rows_key_bytes(&key));
    const struct rows_key by_id = reversed(rows_key_bytes(&key));
    TRY(store_txn_delete(a->t, STORE_PURGED_IDS, rows_key_bytes(&by_id)));
    TRY(store_txn_delete(a->t, STORE_PURGED_ORDER, rows_key_bytes(&order)));
    return store_txn_delete(a->t, STORE_PURGED, rows_key_bytes(&key));
}

enum err apply_purged_put(struct apply *a, struct bytes key, const Ringkeep__PurgedRow *row)
{
    const struct rows_key order = rows_key_order(row->purged_s, key);
    const struct rows_key by_id = reversed(key);
    TRY(store_txn_put(a->t, STORE_PURGED_IDS, rows_key_bytes(&by_id), bytes_of("", 0)));
    TRY(store_txn_put(a->t, STORE_PURGED_ORDER, rows_key_bytes(&order), bytes_of("", 0)));
    return rows_put(a->t, STORE_PURGED, key, row);
}

/* A second purge of an id widens its row, which then covers both. */
static enum err remember(struct apply *a, struct rows_key key, Ringkeep__PurgedRow row)
{
    ROW_SCOPED Ringkeep__PurgedRow *old = NULL;
    struct bytes first, value;
    TRY(find(a, key, &old));
    if (old != NULL) {
        row.number = MAX(row.number, old->number);
        row.created_s = MIN(row.created_s, old->created_s);
        TRY(forget(a, key));
    } else if (store_count(a->v, STORE_PURGED) >= LIMIT_PURGED) {
        TRY(store_seek(a->v, STORE_PURGED_ORDER, none, none, &first, &value));
        REQUIRE(first.size == 8 + key.size, ERR_CORRUPT);
        TRY(forget(a, key_of(first.data + 8, first.data + 8 + ID_SIZE)));
    }
    return apply_purged_put(a, rows_key_bytes(&key), &row);
}

static enum err is_live(const struct apply *a, struct rows_key key, bool *out)
{
    const enum err e = rows_exist(a->v, STORE_OBJECTS, rows_key_bytes(&key));
    *out = e == ERR_OK;
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

/* Older backups also hold the versions that were trimmed. A key is as old as its first version,
 * which was purged before its record unless its age is unknown. *lives: a version is back. */
static enum err remember_versions(struct apply *a,
                                  const uint8_t *keyring_id,
                                  const struct key_state *k,
                                  Ringkeep__PurgedRow *row,
                                  bool *lives)
{
    ROW_SCOPED Ringkeep__PurgedRow *first = NULL;
    uint8_t id[ID_SIZE];
    (void)key_part_id(k, 1, KEY_PART_KEY, id);
    TRY(find(a, key_of(keyring_id, id), &first));
    row->created_s = first != NULL ? first->created_s : 0;
    *lives = false;
    for (uint32_t n = k->latest; n > 0 && k->latest - n < LIMIT_PURGED_VERSIONS; n--) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            bool live = false;
            if (!key_part_id(k, n, part, id)) {
                continue;
            }
            TRY(is_live(a, key_of(keyring_id, id), &live));
            if (live) {
                *lives = *lives || part == KEY_PART_KEY;
                continue;
            }
            TRY(remember(a, key_of(keyring_id, id), *row));
        }
    }
    return ERR_OK;
}

enum err apply_purged_note(struct apply *a,
                           uint64_t number,
                           const Ringkeep__ObjectRow *object,
                           const struct key_state *lineage)
{
    ROW_SCOPED Ringkeep__LastUseRow *uses = NULL;
    Ringkeep__PurgedRow row = RINGKEEP__PURGED_ROW__INIT;
    struct blob_header h;
    uint8_t key_id[ID_SIZE];
    bool lives = false;
    if (a->cluster->cluster_version < COMMAND_WITH_PURGES ||
        blob_parse(wire_bytes(object->blob), &h) != ERR_OK) {
        return ERR_OK;
    }
    TRY(last_use_get(a->v, h.keyring_id, object->handle, &uses));
    row.number = number;
    const bool is_record = purged_id_of(&h) != h.object_id; /* stored again by each change */
    row.created_s = uses != NULL && uses->created && !is_record ? uses->since_s : 0;
    row.purged_s = a->stamp;
    row.has_index = 1;
    row.index = a->index;
    if (lineage != NULL) {
        key_state_id(lineage, key_id);
        TRY(remember_versions(a, h.keyring_id, lineage, &row, &lives));
    } else {
        memcpy(key_id, purged_id_of(&h), ID_SIZE);
        TRY(is_live(a, key_of(h.keyring_id, h.object_id), &lives));
    }
    if (lives) {
        return ERR_OK; /* only a spare copy was purged */
    }
    if (!id_equal(key_id, h.object_id)) {
        TRY(remember(a, key_of(h.keyring_id, key_id), row));
    }
    return remember(a, key_of(h.keyring_id, h.object_id), row);
}

static enum err note_copy(struct apply *a, struct rows_key key)
{
    ROW_SCOPED Ringkeep__PurgedRow *old = NULL;
    TRY(find(a, key, &old));
    if (old == NULL) {
        return ERR_OK;
    }
    Ringkeep__PurgedRow row = *old;
    row.has_copy_s = row.has_copy_index = 1;
    row.copy_s = a->stamp;
    row.copy_index = a->index;
    return rows_put(a->t, STORE_PURGED, rows_key_bytes(&key), &row);
}

enum err apply_purged_copy_ends(struct apply *a, const Ringkeep__ObjectRow *object)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct blob_header h;
    struct bytes key, value;
    if (store_count(a->v, STORE_PURGED) == 0 ||
        blob_parse(wire_bytes(object->blob), &h) != ERR_OK) {
        return ERR_OK;
    }
    enum err e = store_cursor_open(a->v, STORE_PURGED_IDS, bytes_of(purged_id_of(&h), ID_SIZE),
                                   none, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        REQUIRE(key.size == 2 * (size_t)ID_SIZE, ERR_CORRUPT);
        if (!id_equal(key.data + ID_SIZE, h.keyring_id)) {
            TRY(note_copy(a, key_of(key.data + ID_SIZE, h.object_id)));
        }
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

enum err apply_purged_row_swept(struct apply *a, enum store_table table, struct bytes value)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    ROW_SCOPED Ringkeep__DeletedObjectRow *deleted = NULL;
    if (store_count(a->v, STORE_PURGED) == 0) {
        return ERR_OK;
    }
    if (table == STORE_OBJECTS) {
        TRY(rows_unpack(table, value, &live));
        return apply_purged_copy_ends(a, live);
    }
    if (table == STORE_DELETED_OBJECTS) {
        TRY(rows_unpack(table, value, &deleted));
        return apply_purged_copy_ends(a, deleted->object);
    }
    return ERR_OK;
}

/* Forgets the purge of an object that is back, unless its order is too high to be that object. */
static enum err forget_object(struct apply *a, const struct blob_header *h, uint64_t order)
{
    ROW_SCOPED Ringkeep__PurgedRow *row = NULL;
    TRY(find(a, key_of(h->keyring_id, purged_id_of(h)), &row));
    if (row == NULL || order >= row->number) {
        return ERR_OK;
    }
    TRY(forget(a, key_of(h->keyring_id, purged_id_of(h))));
    return forget(a, key_of(h->keyring_id, h->object_id));
}

enum err apply_purged_stored(struct apply *a, const struct blob_header *h)
{
    if (h->generation < RETURNED_GENERATION_MIN && purged_id_of(h) == h->object_id) {
        return ERR_OK; /* a new object, which its order tells from the purged one */
    }
    return forget_object(a, h, 0);
}

static enum err forget_if_restored(struct apply *a, struct bytes value)
{
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    struct blob_header h;
    TRY(rows_unpack(STORE_OBJECTS, value, &object));
    if (blob_parse(wire_bytes(object->blob), &h) != ERR_OK) {
        return ERR_OK;
    }
    return forget_object(a, &h, deleted_order_of(object));
}

enum err apply_purged_restored(struct apply *a, struct bytes keyring_id)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = store_seek(a->v, STORE_PURGED, keyring_id, none, &key, &value);
    if (e == ERR_OK) {
        e = store_cursor_open(a->v, STORE_OBJECTS, keyring_id, none, &cursor);
    }
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(forget_if_restored(a, value));
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}
