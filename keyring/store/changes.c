/* SPDX-License-Identifier: Apache-2.0 */
/* Records recent object changes per keyring in STORE_CHANGES. The key is keyring id || index ||
 * handle, with both numbers big-endian, and the value is the object id, generation and private
 * flag. A keyring's first row, with index and handle 0, gives the index from which its history is
 * complete and the number of rows. Deleted keyrings are listed under an id that no keyring has. */
#include "keyring/store/changes.h"

#include <string.h>

#include "keyring/store/rows.h"
#include "keyring/store/internal.h"

#define KEY_SIZE ((size_t)ID_SIZE + 16u)
#define VALUE_SIZE ((size_t)ID_SIZE + 9u)
#define HEAD_SIZE 16u
#define SWEEP_ROWS 64u /* rows deleted per command */

struct head {
    uint64_t since, rows;
};

static const uint8_t no_keyring[ID_SIZE];

static struct rows_key key_of(struct bytes keyring_id, uint64_t index, uint64_t handle)
{
    struct rows_key key = rows_key_number(keyring_id, index);
    rows_put_be64(key.data + key.size, handle);
    key.size += 8;
    return key;
}

static enum err read_head(const struct store_view *v, struct bytes keyring_id, struct head *out)
{
    const struct rows_key key = key_of(keyring_id, 0, 0);
    struct bytes value;
    *out = (struct head){ .since = v->env->changes_since };
    const enum err e = store_get(v, STORE_CHANGES, rows_key_bytes(&key), &value);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (value.size != HEAD_SIZE) {
        return ERR_CORRUPT;
    }
    *out = (struct head){ get_u64(value.data), get_u64(value.data + 8) };
    return ERR_OK;
}

static enum err write_head(struct store_txn *t, struct bytes keyring_id, const struct head *h)
{
    const struct rows_key key = key_of(keyring_id, 0, 0);
    uint8_t value[HEAD_SIZE];
    put_u64(value, h->since);
    put_u64(value + 8, h->rows);
    return store_txn_put(t, STORE_CHANGES, rows_key_bytes(&key), bytes_of(value, sizeof(value)));
}

/* Deletes the keyring's oldest change, which directly follows its header row. */
static enum err drop_oldest(struct store_txn *t, struct bytes keyring_id, struct head *h)
{
    const struct rows_key from = key_of(keyring_id, 0, 1);
    struct bytes key, value;
    TRY(store_seek(store_txn_view(t), STORE_CHANGES, keyring_id, rows_key_bytes(&from), &key,
                   &value));
    if (key.size != KEY_SIZE) {
        return ERR_CORRUPT;
    }
    const uint64_t index = rows_get_be64(key.data + ID_SIZE);
    if (index > h->since) {
        h->since = index;
    }
    h->rows--;
    return store_txn_delete(t, STORE_CHANGES, key);
}

enum err changes_note(struct store_txn *t, struct bytes keyring_id, const struct change *c)
{
    const struct rows_key key = key_of(keyring_id, c->index, c->handle);
    uint8_t value[VALUE_SIZE];
    struct head h;
    TRY(read_head(store_txn_view(t), keyring_id, &h));
    memcpy(value, c->object_id, ID_SIZE);
    put_u64(value + ID_SIZE, c->generation);
    value[ID_SIZE + 8] = c->is_private ? 1 : 0;
    enum err e = ERR_NOTFOUND;
    if (c->generation != 1) { /* the same command may have written the object before */
        e = rows_exist(store_txn_view(t), STORE_CHANGES, rows_key_bytes(&key));
    }
    if (e == ERR_NOTFOUND) {
        h.rows++;
    } else {
        TRY(e);
    }
    TRY(store_txn_put(t, STORE_CHANGES, rows_key_bytes(&key), bytes_of(value, sizeof(value))));
    while (h.rows > t->view.store->changes) {
        TRY(drop_oldest(t, keyring_id, &h));
    }
    return write_head(t, keyring_id, &h);
}

/* The invalidated rows are dropped as new ones arrive. If the keyring was deleted and then
 * restored, its pending sweep is canceled, since it would remove the new rows too. */
enum err changes_invalidate(struct store_txn *t, struct bytes keyring_id, uint64_t index)
{
    const struct rows_key purging = rows_key_pair(bytes_of(no_keyring, ID_SIZE), keyring_id);
    const enum err e = store_txn_delete(t, STORE_CHANGES, rows_key_bytes(&purging));
    struct head h;
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    TRY(read_head(store_txn_view(t), keyring_id, &h));
    h.since = index;
    return write_head(t, keyring_id, &h);
}

enum err changes_purge(struct store_txn *t, struct bytes keyring_id)
{
    const struct rows_key key = rows_key_pair(bytes_of(no_keyring, ID_SIZE), keyring_id);
    return store_txn_put(t, STORE_CHANGES, rows_key_bytes(&key), bytes_of(NULL, 0));
}

enum err changes_sweep(struct store_txn *t)
{
    const struct store_view *v = store_txn_view(t);
    struct bytes key, value;
    enum err e = store_seek(v, STORE_CHANGES, bytes_of(no_keyring, ID_SIZE), bytes_of(NULL, 0),
                            &key, &value);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (key.size != 2 * (size_t)ID_SIZE) {
        return ERR_CORRUPT;
    }
    const struct rows_key purging =
        rows_key_pair(key, bytes_of(NULL, 0)); /* copy: LMDB may move the key */
    const struct bytes keyring_id = bytes_of(purging.data + ID_SIZE, ID_SIZE);
    for (unsigned i = 0; i < SWEEP_ROWS && e == ERR_OK; i++) {
        e = store_seek(v, STORE_CHANGES, keyring_id, bytes_of(NULL, 0), &key, &value);
        if (e == ERR_OK) {
            e = store_txn_delete(t, STORE_CHANGES, key);
        }
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return store_txn_delete(t, STORE_CHANGES, rows_key_bytes(&purging));
}

/* -- reading -------------------------------------------------------------------------------- */

static enum err visit_change(struct bytes key, struct bytes value, changes_cb cb, void *arg)
{
    struct change c = { 0 };
    if (key.size != KEY_SIZE || value.size != VALUE_SIZE) {
        return ERR_CORRUPT;
    }
    c.index = rows_get_be64(key.data + ID_SIZE);
    c.handle = rows_get_be64(key.data + ID_SIZE + 8);
    memcpy(c.object_id, value.data, ID_SIZE);
    c.generation = get_u64(value.data + ID_SIZE);
    c.is_private = value.data[ID_SIZE + 8] != 0;
    return cb(arg, &c);
}

enum err changes_each(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t after,
                      changes_cb cb,
                      void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key, value;
    struct head h;
    enum err e = ERR_OK;
    const struct bytes id = bytes_of(keyring_id, ID_SIZE);
    TRY(read_head(v, id, &h));
    if (after < h.since || v->env->absent[STORE_CHANGES]) {
        return ERR_TOO_OLD;
    }
    if (after == UINT64_MAX) {
        return ERR_OK;
    }
    const struct rows_key from = key_of(id, after + 1, 0);
    TRY(store_cursor_open(v, STORE_CHANGES, id, rows_key_bytes(&from), &c));
    while (e == ERR_OK) {
        e = store_cursor_next(c, &key, &value);
        if (e == ERR_OK) {
            e = visit_change(key, value, cb, arg);
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}
