/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, writes and iterates over the store's rows. A put or delete in a replicated table updates
 * the digest in the same transaction (docs/internals/replication.md 22). Every result, also "not
 * found", is checked against the view's fingerprints. Any thread may read through its own view;
 * only the applier's thread writes. */
#include "keyring/store/internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "keyring/store/fingerprint.h"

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
    const struct store_view *view;
    MDB_cursor *cursor;
    enum store_table table;
    bool started;
    bool positioned; /* LMDB's cursor is at `last` */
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
    if (key.size == 0) {
        return value_in(bytes_of(empty_key, sizeof(empty_key)));
    }
    return value_in(key);
}

struct bytes store_key_stored(struct bytes key)
{
    return value_out(store_key_in(key));
}

static struct bytes store_key_out(enum store_table table, MDB_val key)
{
    return bytes_of(key.mv_data, table == STORE_CLUSTER ? 0 : key.mv_size);
}

/* -- verified moves ---------------------------------------------------------------- */

/* A row as LMDB stores it. An empty key means that there is none. */
struct row {
    struct bytes key, value;
};

/* Converts the result of a read. Only damage makes LMDB fail with a code of its own here. */
static enum err read_result(const struct store_view *v, int code)
{
    REQUIRE(code >= 0 || code == MDB_NOTFOUND, store_suspect(v->store));
    return store_err(code);
}

/* Moves LMDB's cursor. `from` is the key that MDB_SET_RANGE seeks. */
static enum err move(const struct store_view *v,
                     MDB_cursor *cursor,
                     MDB_cursor_op op,
                     struct bytes from,
                     struct row *out)
{
    MDB_val key = value_in(from), value = { 0 };
    const int code = mdb_cursor_get(cursor, &key, &value, op);
    *out = (struct row){ 0 };
    if (code == MDB_NOTFOUND) {
        return ERR_OK;
    }
    TRY(read_result(v, code));
    REQUIRE(key.mv_size > 0 && key.mv_size <= STORE_KEY_MAX && value.mv_size <= LIMIT_COMMAND,
            store_suspect(v->store));
    *out = (struct row){ value_out(key), value_out(value) };
    return ERR_OK;
}

/* Finds the first row with key >= from. With fingerprints, it also finds the row before that, and
 * checks that nothing is missing between the two. The cursor's position is then unspecified. */
static enum err seek(const struct store_view *v,
                     enum store_table table,
                     MDB_cursor *cursor,
                     struct bytes from,
                     struct row *before,
                     struct row *at)
{
    *before = (struct row){ 0 };
    const MDB_cursor_op seek = from.size > 0 ? MDB_SET_RANGE : MDB_FIRST;
    TRY(move(v, cursor, seek, from, at));
    REQUIRE(at->key.size == 0 || store_compare_keys(at->key, from) >= 0, store_suspect(v->store));
    if (v->fingerprints == NULL || table == STORE_META) {
        return ERR_OK;
    }
    if (from.size > 0) {
        const MDB_cursor_op back = at->key.size > 0 ? MDB_PREV : MDB_LAST;
        TRY(move(v, cursor, back, from, before));
        REQUIRE(store_compare_keys(before->key, from) < 0, store_suspect(v->store));
    }
    return fingerprint_check_gap(v, table, before->key, at->key);
}

static void close_cursor(MDB_cursor **cursor)
{
    if (*cursor != NULL) {
        mdb_cursor_close(*cursor);
    }
}

static enum err open_cached_cursor(const struct store_view *v, enum store_table table)
{
    if (v->cursors[table] != NULL) {
        return ERR_OK;
    }
    return read_result(v, mdb_cursor_open(v->txn, v->env->tables[table], &v->cursors[table]));
}

/* Fills in the keys before and after r->key, which is expected to exist or to be absent. */
static enum err find_neighbors(const struct store_view *v, struct fingerprint_row *r, bool exists)
{
    __attribute__((cleanup(close_cursor))) MDB_cursor *own = NULL;
    MDB_cursor *cursor = NULL;
    struct row before, after;
    /* The writer's cursor is already on the key's page, but must stay on a row for delete_row. */
    if (v->cursors != NULL && !exists) {
        TRY(open_cached_cursor(v, r->table));
        cursor = v->cursors[r->table];
    } else {
        TRY(read_result(v, mdb_cursor_open(v->txn, v->env->tables[r->table], &own)));
        cursor = own;
    }
    TRY(seek(v, r->table, cursor, r->key, &before, &after));
    REQUIRE(bytes_equal(after.key, r->key) == exists, store_suspect(v->store));
    if (exists) {
        TRY(move(v, cursor, MDB_SET_RANGE, r->key, &after));
        TRY(move(v, cursor, MDB_NEXT, r->key, &after));
    }
    r->before = before.key;
    r->after = after.key;
    return ERR_OK;
}

/* Checks the result of a lookup. `value` is NULL if LMDB did not find the key. */
static enum err check_lookup(const struct store_view *v,
                             enum store_table table,
                             struct bytes key,
                             const MDB_val *value)
{
    struct fingerprint_row absent = { .table = table, .key = key };
    if (v->fingerprints == NULL || table == STORE_META) {
        return ERR_OK;
    }
    if (value != NULL) {
        return fingerprint_check_row(v, table, key, value_out(*value));
    }
    if (fingerprint_may_exist(v, table, key)) {
        TRY(find_neighbors(v, &absent, false));
    }
    return ERR_OK;
}

/* -- reading ----------------------------------------------------------------------- */

/* The caller must verify the result. */
static enum err look_up(const struct store_view *v,
                        enum store_table table,
                        struct bytes key,
                        MDB_val *value)
{
    MDB_val k = store_key_in(key);
    if (v->cursors == NULL) {
        TRY(read_result(v, mdb_get(v->txn, v->env->tables[table], &k, value)));
    } else {
        if (v->fingerprints != NULL) {
            fingerprint_prefetch(v, table, value_out(k));
        }
        TRY(open_cached_cursor(v, table));
        TRY(read_result(v, mdb_cursor_get(v->cursors[table], &k, value, MDB_SET)));
    }
    REQUIRE(value->mv_size <= LIMIT_COMMAND, store_suspect(v->store));
    return ERR_OK;
}

enum err store_get(const struct store_view *v,
                   enum store_table table,
                   struct bytes key,
                   struct bytes *out)
{
    assert(table < STORE_TABLES && (key.size > 0 || table == STORE_CLUSTER));
    MDB_val value = { 0 };
    if (v->env->absent[table]) {
        return ERR_NOTFOUND;
    }
    const enum err e = look_up(v, table, key, &value);
    if (e == ERR_NOTFOUND) {
        TRY(check_lookup(v, table, store_key_stored(key), NULL));
    }
    TRY(e);
    TRY(check_lookup(v, table, store_key_stored(key), &value));
    *out = value_out(value);
    return ERR_OK;
}

uint64_t store_count(const struct store_view *v, enum store_table table)
{
    MDB_stat stat;
    if (v->env->absent[table]) {
        return 0;
    }
    if (read_result(v, mdb_stat(v->txn, v->env->tables[table], &stat)) != ERR_OK) {
        return 0; /* an earlier read met a damaged page, and all further ones fail too */
    }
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
    c->view = v;
    c->table = table;
    c->prefix_size = prefix.size;
    bytes_copy(c->prefix, prefix);
    c->from_size = from.size;
    bytes_copy(c->from, from);
    const enum err e = read_result(v, mdb_cursor_open(v->txn, v->env->tables[table], &c->cursor));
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
    int order = 0;
    if (size != 0) {
        order = memcmp(a.data, b.data, size);
    }
    if (order != 0) {
        return order;
    }
    return (a.size > b.size) - (a.size < b.size);
}

static enum err move_first(struct store_cursor *c, struct row *out)
{
    const struct bytes prefix = bytes_of(c->prefix, c->prefix_size);
    const struct bytes from = bytes_of(c->from, c->from_size);
    struct bytes start;
    if (store_compare_keys(from, prefix) > 0) {
        start = from;
    } else {
        start = prefix;
    }
    struct row before;
    return seek(c->view, c->table, c->cursor, start, &before, out);
}

/* Finds the first key after the last one returned, which works even if that row was deleted. */
static enum err move_next(struct store_cursor *c, struct row *out)
{
    const struct store_view *v = c->view;
    const struct bytes last = bytes_of(c->last, c->last_size);
    struct row before;
    if (!c->positioned) {
        TRY(move(v, c->cursor, MDB_SET_RANGE, last, out));
        if (!bytes_equal(out->key, last)) {
            return seek(v, c->table, c->cursor, last, &before, out);
        }
    }
    TRY(move(v, c->cursor, MDB_NEXT, last, out));
    REQUIRE(out->key.size == 0 || store_compare_keys(out->key, last) > 0, store_suspect(v->store));
    c->positioned = v->cursors == NULL;
    if (v->fingerprints != NULL && c->table != STORE_META) {
        TRY(fingerprint_check_gap(v, c->table, last, out->key));
    }
    return ERR_OK;
}

static enum err next_row(struct store_cursor *c, struct row *out)
{
    if (c->started) {
        TRY(move_next(c, out));
    } else {
        TRY(move_first(c, out));
    }
    REQUIRE(out->key.size > 0 && out->key.size >= c->prefix_size, ERR_NOTFOUND);
    REQUIRE(memcmp(out->key.data, c->prefix, c->prefix_size) == 0, ERR_NOTFOUND);
    const MDB_val value = value_in(out->value);
    return check_lookup(c->view, c->table, out->key, &value);
}

enum err store_cursor_next(struct store_cursor *c, struct bytes *key, struct bytes *value)
{
    struct row row;
    const enum err e = next_row(c, &row);
    if (e != ERR_OK) {
        c->positioned = false;
        return e;
    }
    c->started = true;
    bytes_copy(c->last, row.key);
    c->last_size = row.key.size;
    *key = store_key_out(c->table, value_in(row.key));
    *value = row.value;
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
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    return e;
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

/* Accounts for a row that enters or leaves the state, in the digest or in the local sum. */
static void account(
    struct store_txn *t, bool added, enum store_table table, struct bytes key, struct bytes value)
{
    store_sums_change(t->view.digest, &t->view.local_sum, added, table, key, value);
    store_scrub_note(t->view.store, added, table, key, value);
}

/* Updates the fingerprints for a put, and subtracts the row's current value, if it has one. */
static enum err prepare_put(struct store_txn *t,
                            enum store_table table,
                            struct bytes key,
                            struct bytes value)
{
    const struct store_view *v = &t->view;
    struct fingerprint_row row = { .table = table, .key = store_key_stored(key), .value = value };
    MDB_val old = { 0 };
    const enum err e = look_up(v, table, key, &old);
    if (e == ERR_NOTFOUND && v->fingerprints != NULL) {
        TRY(find_neighbors(v, &row, false));
        return fingerprint_insert(v, &row);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    if (v->fingerprints != NULL) {
        TRY(fingerprint_replace(v, table, row.key, value_out(old), value));
    }
    account(t, false, table, key, value_out(old));
    return ERR_OK;
}

static enum err prepare_delete(struct store_txn *t,
                               enum store_table table,
                               struct bytes key,
                               struct bytes old)
{
    struct fingerprint_row row = { .table = table, .key = store_key_stored(key), .value = old };
    account(t, false, table, key, old);
    if (t->view.fingerprints == NULL) {
        return ERR_OK;
    }
    TRY(find_neighbors(&t->view, &row, true));
    return fingerprint_delete(&t->view, &row);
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
    assert(value.size <= LIMIT_COMMAND);
    enum err e = store_savepoint_note(t, table, key);
    if (e == ERR_OK) {
        e = prepare_put(t, table, key, value);
    }
    if (e == ERR_OK) {
        e = write_row(t, table, key, value);
    }
    if (e != ERR_OK) {
        return break_txn(t, e);
    }
    account(t, true, table, key, value);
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
    struct bytes old;
    TRY(store_savepoint_note(t, table, own));
    TRY(store_get(&t->view, table, own, &old));
    enum err e = prepare_delete(t, table, own, old);
    if (e == ERR_OK) {
        e = delete_row(t, table);
    }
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
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return break_txn(t, e);
}
