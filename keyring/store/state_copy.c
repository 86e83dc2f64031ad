/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, writes and compares the row `state.copy`. It consists of the
 * values of the rows `state` and `changes`, the sum, and a hash of these three. */
#include "keyring/store/state_copy.h"

#include <string.h>

#include "base/checksum.h"
#include "base/codec.h"
#include "base/repair.h"
#include "keyring/store/fingerprint.h"

static const char copy_key[] = "state.copy";

/* Returns an empty span for a row that is missing or unreadable. */
static struct bytes get(const struct store_env *env, MDB_txn *txn, const char *name)
{
    MDB_val key = store_key_in(bytes_of_text(name));
    MDB_val value;
    if (mdb_get(txn, env->tables[STORE_META], &key, &value) != MDB_SUCCESS) {
        return bytes_of(NULL, 0);
    }
    return bytes_of(value.mv_data, value.mv_size);
}

static enum err put(const struct store_env *env, MDB_txn *txn, const char *name, MDB_val value)
{
    MDB_val key = store_key_in(bytes_of_text(name));
    return store_err(mdb_put(txn, env->tables[STORE_META], &key, &value, 0));
}

/* Whether only an older release can have moved the state on since the copy. Damage alters a single
 * field, while a command changes the index and something else. */
static bool is_outdated(const struct state_copy *c, struct bytes state, struct bytes changes)
{
    if (state.size != STATE_COPY_STATE || get_u64(state.data) <= get_u64(c->state)) {
        return false;
    }
    return memcmp(state.data + 8, c->state + 8, STATE_COPY_STATE - 8) != 0 ||
           (changes.size == STATE_COPY_CHANGES && get_u64(changes.data) == get_u64(state.data));
}

bool state_copy_decode(struct bytes row, struct state_copy *out)
{
    struct byte_reader r = reader_of(row);
    read_bytes(&r, out->state, sizeof out->state);
    read_bytes(&r, out->changes, sizeof out->changes);
    out->local_sum = read_u64(&r);
    const uint64_t hash = read_u64(&r);
    return reader_done(&r) && hash == checksum_of(0, bytes_of(row.data, STATE_COPY_HASHED));
}

/* Returns false unless there is an intact, current copy. */
static bool read_copy(const struct store_env *env, MDB_txn *txn, struct state_copy *out)
{
    return state_copy_decode(get(env, txn, copy_key), out) &&
           !is_outdated(out, get(env, txn, "state"), get(env, txn, "changes"));
}

static bool rows_match(const struct store_env *env, MDB_txn *txn, const struct state_copy *c)
{
    return bytes_equal(get(env, txn, "state"), bytes_of(c->state, STATE_COPY_STATE)) &&
           bytes_equal(get(env, txn, "changes"), bytes_of(c->changes, STATE_COPY_CHANGES));
}

enum err state_copy_restore(struct store_env *env, MDB_txn *txn)
{
    struct state_copy c;
    if (!read_copy(env, txn, &c) || rows_match(env, txn, &c)) {
        return ERR_OK;
    }
    REQUIRE(get(env, txn, "state").size == STATE_COPY_STATE, ERR_CORRUPT);
    TRY(put(env, txn, "state", (MDB_val){ STATE_COPY_STATE, c.state }));
    TRY(put(env, txn, "changes", (MDB_val){ STATE_COPY_CHANGES, c.changes }));
    if (env->store->env == NULL) { /* in a staged store, the damage is another member's */
        repair_note(REPAIR_STORE, "the store's index, cluster time or digest was damaged, and is "
                                  "restored from its second copy");
    }
    return ERR_OK;
}

static enum err add_table(struct store_view *v, enum store_table table)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = store_cursor_open(v, table, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        v->local_sum += fingerprint_hash_row(table, key, value);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err state_copy_begin(struct store_view *v)
{
    struct state_copy c;
    if (read_copy(v->env, v->txn, &c)) {
        v->local_sum = c.local_sum;
        return ERR_OK;
    }
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        if (store_table_replicated(table)) {
            continue;
        }
        TRY(add_table(v, table));
    }
    return ERR_OK;
}

enum err state_copy_write(const struct store_view *v)
{
    uint8_t row[STATE_COPY_HASHED + 8];
    struct byte_writer w = writer_of(row, sizeof row);
    write_u64(&w, v->index);
    write_u64(&w, v->stamp);
    write_bytes(&w, v->digest, DIGEST_SIZE);
    write_u64(&w, v->index);
    write_u64(&w, v->env->changes_since);
    write_u64(&w, v->local_sum);
    write_u64(&w, checksum_of(0, bytes_of(row, STATE_COPY_HASHED)));
    return put(v->env, v->txn, copy_key, (MDB_val){ sizeof row, row });
}

bool state_copy_agrees(const struct store_view *v, uint64_t local_sum)
{
    struct state_copy c;
    if (v->cursors != NULL) {
        return v->local_sum == local_sum;
    }
    return !read_copy(v->env, v->txn, &c) ||
           (rows_match(v->env, v->txn, &c) && c.local_sum == local_sum);
}
