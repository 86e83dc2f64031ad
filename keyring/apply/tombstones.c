/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the tombstones that keep a restore from reviving destroyed objects and revoked credentials
 * (keyring/store/tombstones.h). */
#include "keyring/store/tombstones.h"

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/internal.h"
#include "proto/stored/destroys.h"
#include "proto/stored/key_state.h"
#include "proto/stored/use_tombstone.h"
#include "proto/version.h"
#include "sks/blob.h"

/* Whether a tombstone has this position or a later one. */
static enum err is_taken(const struct apply *a,
                         enum store_table table,
                         uint64_t position,
                         bool *out)
{
    struct bytes key, value;
    const struct bytes none = bytes_of(NULL, 0);
    const struct rows_key from = rows_key_order(position, bytes_of("", 0));
    const enum err e = store_seek(a->v, table, none, rows_key_bytes(&from), &key, &value);
    *out = e == ERR_OK;
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Chooses a new tombstone's position: the timestamp, or one past the last tombstone if that is
 * higher. This keeps log order when the cluster's time stands still or is set back. Cursors only
 * move forward, so the end of the table is found by doubling a step and then halving it. */
static enum err next_position(const struct apply *a, enum store_table table, uint64_t *out)
{
    bool taken = false;
    *out = a->stamp;
    if (a->cluster->cluster_version < ORDERED_TOMBSTONES_SINCE) {
        return ERR_OK;
    }
    bool growing = true;
    for (uint64_t step = 1; step > 0; step = growing ? step * 2 : step / 2) {
        TRY(is_taken(a, table, *out + step - 1, &taken));
        taken = taken && step <= UINT64_MAX - *out;
        if (taken) {
            *out += step;
        }
        growing = growing && taken;
    }
    return ERR_OK;
}

static enum err put_index(struct apply *a, struct bytes object, uint64_t position, bool returned)
{
    uint8_t value[TOMBSTONE_INDEX_VALUE];
    put_u64(value, position);
    value[8] = returned ? 1 : 0;
    return store_txn_put(a->t, STORE_DESTROYED_IDS, object, bytes_of(value, sizeof value));
}

/* -- objects ----------------------------------------------------------------------------------- */

static bool serves_groups(const struct apply *a)
{
    return a->cluster->cluster_version >= COMMAND_WITH_ALL_TOMBSTONES;
}

static enum err remove_at(struct apply *a, const struct rows_key *object, uint64_t position)
{
    struct tombstone_index index;
    const struct rows_key key = rows_key_order(position, rows_key_bytes(object));
    TRY(tombstones_find(a->v, rows_key_bytes(object), &index));
    if (index.position != 0 && index.position == position) {
        TRY(store_txn_delete(a->t, STORE_DESTROYED_IDS, rows_key_bytes(object)));
    }
    const enum err e = store_txn_delete(a->t, STORE_DESTROYED, rows_key_bytes(&key));
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err drop_oldest(struct apply *a)
{
    struct bytes key, value;
    const struct bytes none = bytes_of(NULL, 0);
    TRY(store_seek(a->v, STORE_DESTROYED, none, none, &key, &value));
    REQUIRE(key.size == TOMBSTONE_KEY, ERR_CORRUPT);
    const struct rows_key object = rows_key_pair(tombstones_object(key), none);
    return remove_at(a, &object, rows_get_be64(key.data));
}

static enum err add(struct apply *a, const struct rows_key *object, struct bytes value)
{
    struct tombstone_index index;
    uint64_t position = 0;
    /* Choose the position first: a backup may hold the canceled one, which must not be reused. */
    TRY(next_position(a, STORE_DESTROYED, &position));
    TRY(tombstones_find(a->v, rows_key_bytes(object), &index));
    if (index.returned) {
        TRY(remove_at(a, object, index.position));
    }
    if (store_count(a->v, STORE_DESTROYED) >= a->v->store->tombstones) {
        TRY(drop_oldest(a));
    }
    if (a->cluster->cluster_version >= COMMAND_WITH_REVOKED) {
        TRY(put_index(a, rows_key_bytes(object), position, false));
    }
    const struct rows_key key = rows_key_order(position, rows_key_bytes(object));
    return store_txn_put(a->t, STORE_DESTROYED, rows_key_bytes(&key), value);
}

enum err apply_tombstone_add(struct apply *a, const struct rows_key *object, struct bytes value)
{
    if (!a->cluster->has_recovery && !serves_groups(a)) {
        return ERR_OK; /* without a recovery key, no backup can exist */
    }
    return add(a, object, value);
}

enum err apply_tombstone_destroy(struct apply *a,
                                 const Ringkeep__ObjectDestroy *m,
                                 const Ringkeep__ObjectRow *row,
                                 uint64_t number)
{
    const struct rows_key object =
        rows_key_pair(wire_bytes(m->keyring_id), wire_bytes(m->object_id));
    uint8_t value[TOMBSTONE_LONG_VALUE] = { (uint8_t)m->destroys };
    struct blob_header h;
    if (m->destroys >= DESTROYS_CREDENTIAL) {
        return apply_tombstone_revoke(a, &object, row);
    }
    put_u64(value + 1, deleted_order_of(row));
    /* A damaged object is destroyed so that a sound copy can replace it. */
    if (!serves_groups(a) || !m->has_destroys || m->destroys == DESTROYS_DAMAGED ||
        blob_parse(wire_bytes(row->blob), &h) != ERR_OK) {
        const size_t size = m->has_destroys ? TOMBSTONE_VALUE : 0;
        return apply_tombstone_add(a, &object, bytes_of(value, size));
    }
    struct destruction d = { .number = number,
                             .at_us = m->has_at_us ? m->at_us : a->stamp * 1000000u };
    d.flags |= h.generation < RETURNED_GENERATION_MIN ? DESTRUCTION_ORIGINAL : 0u;
    d.flags |= h.mark != BLOB_UNMARKED ? DESTRUCTION_HAD_STATE : 0u;
    tombstones_encode(&d, value);
    return add(a, &object, bytes_of(value, sizeof value));
}

/* A canceled tombstone stops no restore, and shows a group that the object was brought back. */
enum err apply_tombstone_restore(struct apply *a, const struct rows_key *object, uint64_t position)
{
    struct tombstone_index index;
    TRY(tombstones_find(a->v, rows_key_bytes(object), &index));
    if (serves_groups(a) && index.returned && index.position == position) {
        return ERR_OK;
    }
    return remove_at(a, object, position);
}

/* Whether a stored object is the destroyed one returning, rather than a new key that reuses its id.
 * A named record always counts as returning, since its id is derived from its name. */
static bool is_return(struct bytes tombstone, uint64_t generation)
{
    return generation >= RETURNED_GENERATION_MIN ||
           (tombstone.size >= TOMBSTONE_VALUE && tombstone.data[0] == DESTROYS_RECORD);
}

enum err apply_tombstone_cancel(struct apply *a, const struct rows_key *object, uint64_t generation)
{
    struct tombstone_index index;
    struct bytes value;
    TRY(tombstones_find(a->v, rows_key_bytes(object), &index));
    if (index.position == 0 || index.returned) {
        return ERR_OK;
    }
    const struct rows_key key = rows_key_order(index.position, rows_key_bytes(object));
    const enum err e = store_get(a->v, STORE_DESTROYED, rows_key_bytes(&key), &value);
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    TRY(e);
    if (!is_return(value, generation)) {
        return ERR_OK;
    }
    return put_index(a, rows_key_bytes(object), index.position, true);
}

/* Cancels a restored object's tombstone, unless its higher handle shows that the id was reused. */
static enum err cancel_if_restored(struct apply *a, struct bytes object)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct tombstone_index index;
    struct bytes value;
    TRY(tombstones_find(a->v, object, &index));
    if (index.position == 0 || index.returned) {
        return ERR_OK;
    }
    const struct rows_key key = rows_key_order(index.position, object);
    const enum err e = store_get(a->v, STORE_DESTROYED, rows_key_bytes(&key), &value);
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    TRY(e);
    TRY(rows_get_object(a->v, object, &row));
    const bool restored =
        value.size >= TOMBSTONE_VALUE && deleted_order_of(row) <= get_u64(value.data + 1);
    if (!restored) {
        return ERR_OK;
    }
    return put_index(a, object, index.position, true);
}

enum err apply_tombstone_cancel_restored(struct apply *a, struct bytes keyring_id)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes key, value;
    enum err e = store_seek(a->v, STORE_DESTROYED_IDS, keyring_id, none, &key, &value);
    if (e == ERR_OK) {
        e = store_cursor_open(a->v, STORE_OBJECTS, keyring_id, none, &cursor);
    }
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        const struct rows_key object = rows_key_pair(key, none);
        TRY(cancel_if_restored(a, rows_key_bytes(&object)));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err index_one(struct apply *a, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    REQUIRE(key.size == TOMBSTONE_KEY, ERR_CORRUPT);
    const struct rows_key object = rows_key_pair(tombstones_object(key), bytes_of(NULL, 0));
    const enum err e = rows_get_object(a->v, rows_key_bytes(&object), &row);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    const bool returned = e == ERR_OK && blob_parse(wire_bytes(row->blob), &h) == ERR_OK &&
                          is_return(value, h.generation);
    return put_index(a, rows_key_bytes(&object), rows_get_be64(key.data), returned);
}

enum err apply_tombstone_index(struct apply *a)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes key, value;
    uint64_t remaining = store_count(a->v, STORE_DESTROYED);
    enum err e = store_cursor_open(a->v, STORE_DESTROYED, none, none, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        if (remaining <= LIMIT_DESTROYED_INDEXED) {
            TRY(index_one(a, key, value));
        }
        remaining--;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* -- disabled keys (proto/stored/use_tombstone.h) ---------------------------------------------- */

/* Removes the tombstone of this id, and with `present` adds one that no backup has yet. Blobs need
 * these tombstones too, so they do not depend on a recovery key. */
static enum err renew(struct apply *a, const uint8_t *keyring_id, const uint8_t *id, bool present)
{
    static const uint8_t value[TOMBSTONE_VALUE] = { DESTROYS_OBJECT };
    const struct rows_key object =
        rows_key_pair(bytes_of(keyring_id, ID_SIZE), bytes_of(id, ID_SIZE));
    struct tombstone_index index;
    TRY(tombstones_find(a->v, rows_key_bytes(&object), &index));
    if (present) {
        TRY(add(a, &object, bytes_of(value, sizeof value)));
    }
    if (index.position == 0) {
        return ERR_OK;
    }
    return remove_at(a, &object, index.position);
}

static enum err inherit(struct apply *a,
                        const uint8_t *keyring_id,
                        const uint8_t *object_id,
                        uint32_t key_use)
{
    uint8_t id[ID_SIZE];
    for (uint32_t use = RESTRICTION_DECRYPT_ONLY; use <= RESTRICTION_RECORDED; use *= 2) {
        use_tombstone_id(object_id, use | USE_TOMBSTONE_INHERITED, id);
        TRY(renew(a, keyring_id, id, (key_use & use) != 0));
    }
    return ERR_OK;
}

enum err apply_tombstone_absent(struct apply *a, struct bytes record, const struct key_state *k)
{
    struct blob_header h;
    uint8_t id[ID_SIZE];
    TRY(blob_parse(record, &h));
    for (uint64_t n = k->latest; n > 0 && n + USE_TOMBSTONE_TRIMMED >= k->oldest; n--) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (!key_part_id(k, (uint32_t)n, part, id)) {
                continue;
            }
            const struct rows_key object =
                rows_key_pair(bytes_of(h.keyring_id, ID_SIZE), bytes_of(id, ID_SIZE));
            enum err e = rows_exist(a->v, STORE_OBJECTS, rows_key_bytes(&object));
            if (e == ERR_NOTFOUND) {
                e = inherit(a, h.keyring_id, id, h.use);
            }
            TRY(e);
        }
    }
    return ERR_OK;
}

enum err apply_tombstone_use(struct apply *a, const struct blob_header *h)
{
    uint8_t id[ID_SIZE];
    const bool is_record = !bytes_all_zero(bytes_of(h->bind, ID_SIZE));
    /* No older copy of a new key exists. */
    if (h->mark == BLOB_UNMARKED || (h->generation == 1 && !is_record)) {
        return ERR_OK;
    }
    for (uint32_t use = RESTRICTION_DECRYPT_ONLY; use <= RESTRICTION_DEACTIVATED; use *= 2) {
        use_tombstone_id(is_record ? h->bind : h->object_id, use, id);
        TRY(renew(a, h->keyring_id, id, (h->use & use) != 0));
    }
    TRY(inherit(a, h->keyring_id, h->object_id, 0));
    if (h->use == 0) {
        return ERR_OK;
    }
    use_tombstone_any_id(id);
    return renew(a, h->keyring_id, id, true);
}

/* -- credentials ------------------------------------------------------------------------------- */

/* Folds the oldest credential tombstone into a summary row for its keyring and attribute size, so
 * that a restore of an older backup withholds every object that may be that credential. All tokens
 * have attributes of one size, so they share one row. */
static enum err summarize_oldest(struct apply *a)
{
    struct bytes key, value;
    uint8_t size[ID_SIZE] = { 0 }, last[TOMBSTONE_REVOKED_VALUE] = { 0 };
    const struct rows_key from = rows_key_order(1, bytes_of("", 0));
    const enum err e =
        store_seek(a->v, STORE_REVOKED, bytes_of(NULL, 0), rows_key_bytes(&from), &key, &value);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    REQUIRE(key.size == TOMBSTONE_KEY && value.size == sizeof last, ERR_CORRUPT);
    put_u32(size, get_u32(value.data + 8));
    put_u64(last, rows_get_be64(key.data));
    const struct rows_key id =
        rows_key_pair(bytes_of(key.data + 8, ID_SIZE), bytes_of(size, ID_SIZE));
    const struct rows_key summary = rows_key_order(0, rows_key_bytes(&id));
    TRY(store_txn_delete(a->t, STORE_REVOKED, key));
    return store_txn_put(a->t, STORE_REVOKED, rows_key_bytes(&summary),
                         bytes_of(last, sizeof last));
}

enum err apply_tombstone_revoke(struct apply *a,
                                const struct rows_key *object,
                                const struct Ringkeep__ObjectRow *row)
{
    struct blob_header h;
    uint8_t value[TOMBSTONE_REVOKED_VALUE];
    uint64_t position = 0;
    if (!a->cluster->has_recovery) {
        return ERR_OK;
    }
    TRY(next_position(a, STORE_REVOKED, &position));
    if (store_count(a->v, STORE_REVOKED) >= a->v->store->tombstones) {
        TRY(summarize_oldest(a));
    }
    put_u64(value, row->handle);
    put_u32(value + 8, blob_parse(wire_bytes(row->blob), &h) == ERR_OK ? h.len_a : 0);
    const struct rows_key key = rows_key_order(position, rows_key_bytes(object));
    return store_txn_put(a->t, STORE_REVOKED, rows_key_bytes(&key), bytes_of(value, sizeof value));
}
