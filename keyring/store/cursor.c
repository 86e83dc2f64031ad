/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, writes and iterates over the store's rows. A put or delete in a replicated table updates
 * the digest in the same transaction (docs/internals/replication.md 22). Any thread may read
 * through its own view; only the applier's thread writes. */
#include "keyring/store/internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *name;
    bool in_digest;
} tables[STORE_TABLES] = {
#define RECORDS(id, name, ...) [STORE_##id] = { name, true },
#define RAW(id, name, backup, owner, sealed, digest) [STORE_##id] = { name, digest },
#include "keyring/store/tables.def"
};

static uint8_t empty_key[1] = { 0 };

struct store_cursor {
    MDB_cursor *cursor;
    enum store_table table;
    bool started;
    uint8_t prefix[STORE_KEY_MAX], from[STORE_KEY_MAX];
    size_t prefix_size, from_size;
    uint8_t last[STORE_KEY_MAX]; /* last key returned; a delete may move LMDB's cursor */
    size_t last_size;
};

const char *store_table_name(enum store_table table)
{
    assert(table < STORE_TABLES);
    return tables[table].name;
}

bool store_table_replicated(enum store_table table)
{
    return tables[table].in_digest;
}

static MDB_val value_in(struct bytes b)
{
    MDB_val v = { b.size, (void *)(uintptr_t)b.data };
    return v;
}

static struct bytes value_out(MDB_val v)
{
    return bytes_of(v.mv_data, v.mv_size);
}

MDB_val store_key_in(struct bytes key)
{
    assert(key.size <= STORE_KEY_MAX);
    return key.size == 0 ? value_in(bytes_of(empty_key, sizeof(empty_key))) : value_in(key);
}

static struct bytes store_key_out(enum store_table table, MDB_val key)
{
    return bytes_of(key.mv_data, table == STORE_CLUSTER ? 0 : key.mv_size);
}

/* -- reading ----------------------------------------------------------------------- */

static enum err open_cached_cursor(const struct store_view *v, enum store_table table)
{
    return v->cursors[table] != NULL
               ? ERR_OK
               : store_err(mdb_cursor_open(v->txn, v->env->tables[table], &v->cursors[table]));
}

enum err store_get(const struct store_view *v,
                   enum store_table table,
                   struct bytes key,
                   struct bytes *out)
{
    assert(table < STORE_TABLES && (key.size > 0 || table == STORE_CLUSTER));
    MDB_val k = store_key_in(key);
    MDB_val value;
    if (v->env->absent[table]) {
        return ERR_NOTFOUND;
    }
    if (v->cursors != NULL) {
        TRY(open_cached_cursor(v, table));
        TRY(store_err(mdb_cursor_get(v->cursors[table], &k, &value, MDB_SET)));
    } else {
        TRY(store_err(mdb_get(v->txn, v->env->tables[table], &k, &value)));
    }
    *out = value_out(value);
    return ERR_OK;
}

uint64_t store_count(const struct store_view *v, enum store_table table)
{
    MDB_stat stat;
    if (v->env->absent[table]) {
        return 0;
    }
    const int code = mdb_stat(v->txn, v->env->tables[table], &stat);
    assert(code == MDB_SUCCESS); /* fails only for a bad handle */
    return stat.ms_entries;
}

enum err store_cursor_open(const struct store_view *v,
                           enum store_table table,
                           struct bytes prefix,
                           struct bytes from,
                           struct store_cursor **out)
{
    assert(prefix.size <= STORE_KEY_MAX && from.size <= STORE_KEY_MAX);
    if (v->env->absent[table]) {
        return ERR_NOTFOUND;
    }
    struct store_cursor *c = calloc(1, sizeof(*c));
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->table = table;
    c->prefix_size = prefix.size;
    bytes_copy(c->prefix, prefix);
    c->from_size = from.size;
    bytes_copy(c->from, from);
    const enum err e = store_err(mdb_cursor_open(v->txn, v->env->tables[table], &c->cursor));
    if (e != ERR_OK) {
        free(c);
        return e;
    }
    *out = c;
    return ERR_OK;
}

/* Compares keys lexicographically, as LMDB does. */
int store_compare_keys(struct bytes a, struct bytes b)
{
    const size_t size = a.size < b.size ? a.size : b.size;
    const int order = size == 0 ? 0 : memcmp(a.data, b.data, size);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

static enum err move_first(struct store_cursor *c, MDB_val *key, MDB_val *value)
{
    const struct bytes prefix = bytes_of(c->prefix, c->prefix_size);
    const struct bytes from = bytes_of(c->from, c->from_size);
    const struct bytes start = store_compare_keys(from, prefix) > 0 ? from : prefix;
    c->started = true;
    if (start.size == 0) {
        return store_err(mdb_cursor_get(c->cursor, key, value, MDB_FIRST));
    }
    *key = store_key_in(start);
    return store_err(mdb_cursor_get(c->cursor, key, value, MDB_SET_RANGE));
}

/* Seeks to the first key after the last one returned, which works even if that row was deleted. */
static enum err move_next(struct store_cursor *c, MDB_val *key, MDB_val *value)
{
    *key = value_in(bytes_of(c->last, c->last_size));
    TRY(store_err(mdb_cursor_get(c->cursor, key, value, MDB_SET_RANGE)));
    if (bytes_equal(value_out(*key), bytes_of(c->last, c->last_size))) {
        TRY(store_err(mdb_cursor_get(c->cursor, key, value, MDB_NEXT)));
    }
    return ERR_OK;
}

enum err store_cursor_next(struct store_cursor *c, struct bytes *key, struct bytes *value)
{
    MDB_val k, v;
    TRY(c->started ? move_next(c, &k, &v) : move_first(c, &k, &v));
    if (k.mv_size > STORE_KEY_MAX) {
        return ERR_CORRUPT;
    }
    if (k.mv_size < c->prefix_size || memcmp(k.mv_data, c->prefix, c->prefix_size) != 0) {
        return ERR_NOTFOUND;
    }
    memcpy(c->last, k.mv_data, k.mv_size);
    c->last_size = k.mv_size;
    *key = store_key_out(c->table, k);
    *value = value_out(v);
    return ERR_OK;
}

void store_cursor_scope(struct store_cursor **c)
{
    if (*c != NULL) {
        mdb_cursor_close((*c)->cursor);
        free(*c);
    }
}

enum err store_seek(const struct store_view *v,
                    enum store_table table,
                    struct bytes prefix,
                    struct bytes from,
                    struct bytes *key,
                    struct bytes *value)
{
    STORE_CURSOR_SCOPED *c = NULL;
    TRY(store_cursor_open(v, table, prefix, from, &c));
    return store_cursor_next(c, key, value);
}

/* Builds a local value's key. The prefix prevents collisions with the other rows of STORE_META. */
static struct bytes local_key(const char *name, char out[STORE_KEY_MAX + 1])
{
    const int n = snprintf(out, STORE_KEY_MAX + 1, "local.%s", name);
    assert(n > 0 && (size_t)n <= STORE_KEY_MAX);
    return bytes_of(out, (size_t)n);
}

enum err store_local_get(const struct store_view *v, const char *name, struct bytes *out)
{
    char key[STORE_KEY_MAX + 1];
    return store_get(v, STORE_META, local_key(name, key), out);
}

/* -- writing ----------------------------------------------------------------------- */

/* A failed write leaves the transaction and its digest unusable. */
static enum err break_txn(struct store_txn *t, enum err e)
{
    t->broken = true;
    return e == ERR_NOTFOUND ? ERR_CORRUPT : e;
}

static bool injected_failure(struct store *s)
{
    if (s->fail_in == 0) {
        return false;
    }
    s->fail_in--;
    return s->fail_in == 0;
}

enum err store_txn_get(const struct store_txn *t,
                       enum store_table table,
                       struct bytes key,
                       struct bytes *out)
{
    return store_get(&t->view, table, key, out);
}

/* Subtracts the row's current value from the digest. Returns ERR_NOTFOUND if the row is absent. */
static enum err subtract(struct store_txn *t, enum store_table table, struct bytes key)
{
    struct bytes old;
    TRY(store_get(&t->view, table, key, &old));
    if (store_table_replicated(table)) {
        digest_sum_sub(t->view.digest, store_table_name(table), key, old);
        store_scrub_note(t->view.store, false, table, key, old);
    }
    return ERR_OK;
}

static enum err write_row(struct store_txn *t,
                          enum store_table table,
                          struct bytes key,
                          struct bytes value)
{
    MDB_val k = store_key_in(key);
    MDB_val v = value_in(value);
    if (injected_failure(t->view.store)) {
        return ERR_IO;
    }
    TRY(open_cached_cursor(&t->view, table));
    return store_err(mdb_cursor_put(t->cursors[table], &k, &v, 0));
}

/* key and value must be the caller's own memory, since a write may move data that LMDB returned. */
enum err store_txn_put(struct store_txn *t,
                       enum store_table table,
                       struct bytes key,
                       struct bytes value)
{
    assert(table != STORE_META && table < STORE_TABLES);
    assert((key.size > 0 || table == STORE_CLUSTER) && key.size <= STORE_KEY_MAX);
    enum err e = store_table_replicated(table) ? subtract(t, table, key) : ERR_OK;
    if (e == ERR_OK || e == ERR_NOTFOUND) {
        e = write_row(t, table, key, value);
    }
    if (e != ERR_OK) {
        return break_txn(t, e);
    }
    if (store_table_replicated(table)) {
        digest_sum_add(t->view.digest, store_table_name(table), key, value);
        store_scrub_note(t->view.store, true, table, key, value);
    }
    t->writes++;
    t->dirty = true;
    return ERR_OK;
}

/* Deletes the row that was just read. That may rebalance the tree, so the cursor is not reused. */
static enum err delete_row(struct store_txn *t, enum store_table table)
{
    if (injected_failure(t->view.store)) {
        return ERR_IO;
    }
    const int code = mdb_cursor_del(t->cursors[table], 0);
    mdb_cursor_close(t->cursors[table]);
    t->cursors[table] = NULL;
    return store_err(code);
}

enum err store_txn_delete(struct store_txn *t, enum store_table table, struct bytes key)
{
    uint8_t copy[STORE_KEY_MAX]; /* `key` may point into LMDB's pages */
    assert(table != STORE_META && table < STORE_TABLES && key.size <= STORE_KEY_MAX);
    bytes_copy(copy, key);
    const struct bytes own = bytes_of(copy, key.size);
    TRY(subtract(t, table, own));
    const enum err e = delete_row(t, table);
    if (e != ERR_OK) {
        return break_txn(t, e);
    }
    t->writes++;
    t->dirty = true;
    return ERR_OK;
}

enum err store_txn_local_put(struct store_txn *t, const char *name, struct bytes value)
{
    char key[STORE_KEY_MAX + 1];
    const enum err e = write_row(t, STORE_META, local_key(name, key), value);
    return e == ERR_OK ? ERR_OK : break_txn(t, e);
}
