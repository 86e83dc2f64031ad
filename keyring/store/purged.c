/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether a purged key is still, or again, somewhere in the cluster. */
#include "keyring/store/purged.h"

#include <stdio.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/tombstones.h"
#include "proto/wire.h"

struct search {
    const struct store_view *v;
    const uint8_t *keyring_id, *id;
    struct purged_copies *out;
};

static enum err has_row(const struct store_view *v,
                        enum store_table table,
                        const uint8_t *keyring_id,
                        const uint8_t *id,
                        bool *out)
{
    const struct rows_key key = rows_key_pair(bytes_of(keyring_id, ID_SIZE), bytes_of(id, ID_SIZE));
    const enum err e = rows_exist(v, table, rows_key_bytes(&key));
    *out = e == ERR_OK;
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

/* A namesake's record has the same id, but is bound to another key. */
static enum err is_copy(const struct search *x, const Ringkeep__ObjectRow *object, bool *out)
{
    struct blob_header h;
    if (blob_parse(wire_bytes(object->blob), &h) != ERR_OK || !id_equal(h.object_id, x->id)) {
        return ERR_OK;
    }
    return has_row(x->v, STORE_PURGED, x->keyring_id, purged_id_of(&h), out);
}

/* ERR_NOTFOUND if the keyring has no object of that id, whether live or in its grace period. */
static enum err holds_copy(const struct search *x, struct bytes keyring_id, bool *out)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    ROW_SCOPED Ringkeep__DeletedObjectRow *deleted = NULL;
    const struct rows_key key = rows_key_pair(keyring_id, bytes_of(x->id, ID_SIZE));
    struct destruction last;
    const enum err e = rows_get_object(x->v, rows_key_bytes(&key), &live);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return is_copy(x, live, out);
    }
    TRY(tombstones_describe(x->v, rows_key_bytes(&key), &last));
    REQUIRE(last.number != 0, ERR_NOTFOUND);
    TRY(deleted_get(x->v, keyring_id.data, last.number, &deleted));
    return is_copy(x, deleted->object, out);
}

static enum err visit(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    const struct search *x = arg;
    bool holds = false;
    REQUIRE(key.size == ID_SIZE, ERR_CORRUPT);
    const enum err e = id_equal(key.data, x->keyring_id) ? ERR_OK : holds_copy(x, key, &holds);
    if (holds) {
        (void)snprintf(x->out->label[x->out->count++], sizeof x->out->label[0], "%s", row->label);
        REQUIRE(x->out->count < PURGED_COPIES_NAMED, ERR_NOTFOUND);
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static enum err visit_deleted(void *arg, struct bytes key, const Ringkeep__SoftDeletedRow *row)
{
    return visit(arg, key, row->keyring);
}

static enum err visit_destroyed(const struct search *x)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes key, value;
    enum err e = store_cursor_open(x->v, STORE_PURGING, none, none, &cursor);
    while (e == ERR_OK && !x->out->is_ending &&
           (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        REQUIRE(key.size == ID_SIZE, ERR_CORRUPT);
        const enum err held = holds_copy(x, key, &x->out->is_ending);
        REQUIRE(held == ERR_OK || held == ERR_NOTFOUND, held);
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

enum err purged_find_copies(const struct store_view *v,
                            const uint8_t keyring_id[ID_SIZE],
                            const uint8_t id[ID_SIZE],
                            struct purged_copies *out)
{
    struct search x = { v, keyring_id, id, out };
    out->count = 0;
    out->is_ending = false;
    TRY(visit_destroyed(&x));
    TRY(query_each_keyring(v, bytes_of(NULL, 0), visit, &x));
    if (out->count == PURGED_COPIES_NAMED) {
        return ERR_OK;
    }
    return query_each_soft_deleted(v, bytes_of(NULL, 0), visit_deleted, &x);
}

enum err purged_is_back(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        const uint8_t id[ID_SIZE],
                        bool *out)
{
    ROW_SCOPED Ringkeep__PurgedRow *row = NULL;
    const struct rows_key key = rows_key_pair(bytes_of(keyring_id, ID_SIZE), bytes_of(id, ID_SIZE));
    struct destruction last;
    const enum err e = rows_get_purged(v, rows_key_bytes(&key), &row);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    TRY(has_row(v, STORE_OBJECTS, keyring_id, id, out));
    TRY(tombstones_describe(v, rows_key_bytes(&key), &last));
    if (row != NULL) {
        *out = *out || last.number > row->number;
    } else { /* a return removes the row, and so does a full table */
        *out = *out || (last.number != 0 && store_count(v, STORE_PURGED) < LIMIT_PURGED);
    }
    return ERR_OK;
}
