/* SPDX-License-Identifier: Apache-2.0 */
/* Computes, checks and maintains the fingerprints of rows. cursor.c finds their neighbors. */
#include "base/checksum.h"
#include "keyring/store/fingerprint.h"

#define NOT_ZERO (FINGERPRINT_VALUE & ~(FINGERPRINT_VALUE << 1))

/* -- hashing -- */

static uint64_t hash_key(enum store_table table, struct bytes key)
{
    return checksum_of((uint64_t)table << 32, key);
}

/* Tables are told apart by name, because their numbers differ between releases. */
uint64_t fingerprint_hash_row(enum store_table table, struct bytes key, struct bytes value)
{
    const uint64_t name = checksum_of(0, bytes_of_text(store_table_name(table)));
    return checksum_of(checksum_of(name, key), value);
}

static struct fingerprint of_key(uint64_t key)
{
    return (struct fingerprint){ key & FINGERPRINT_KEY, (uint8_t)key };
}

static struct fingerprint of_row(uint64_t key, struct bytes value)
{
    struct fingerprint f = of_key(key);
    f.bits |= (checksum_of(key, value) & FINGERPRINT_VALUE) | NOT_ZERO;
    return f;
}

/* Returns f, the fingerprint of `key`, with a link to the next key. */
static struct fingerprint linked(struct fingerprint f, uint64_t key, uint64_t next)
{
    f.bits |= checksum_mix(checksum_mix(key, 1), next) & FINGERPRINT_NEXT;
    return f;
}

static struct fingerprint of_gap(uint64_t before, uint64_t after)
{
    return linked(of_key(before), before, after);
}

static struct fingerprint of_state(const struct store_view *v)
{
    return of_row(checksum_mix(checksum_mix(v->index, 1), v->stamp),
                  bytes_of(v->digest, DIGEST_SIZE));
}

/* -- building -- */

static enum err load_table(struct fingerprint_set *set,
                           const struct store_view *v,
                           enum store_table table)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    const uint64_t edge = hash_key(table, none);
    uint64_t before = edge;
    struct fingerprint f = of_row(edge, none);
    struct bytes key, value;
    enum err e = store_cursor_open(v, table, none, none, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        const uint64_t hash = hash_key(table, store_key_stored(key));
        TRY(fingerprint_set_load(set, linked(f, before, hash)));
        f = of_row(hash, value);
        before = hash;
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return fingerprint_set_load(set, linked(f, before, edge));
}

enum err fingerprint_build(const struct store_view *v, struct fingerprint_set **out)
{
    struct fingerprint_set *set = fingerprint_set_open(mdb_txn_id(v->txn));
    REQUIRE(set != NULL, ERR_NOMEM);
    enum err e = fingerprint_set_load(set, of_state(v));
    for (unsigned table = STORE_META + 1; table < STORE_TABLES && e == ERR_OK; table++) {
        e = load_table(set, v, table);
    }
    if (e != ERR_OK) {
        fingerprint_set_close(set);
        return e;
    }
    *out = set;
    return ERR_OK;
}

/* -- checking -- */

static enum err check(const struct store_view *v, struct fingerprint f, uint64_t fields)
{
    if (v->cursors != NULL && fingerprint_set_holds(v->fingerprints, f, fields)) {
        return ERR_OK;
    }
    REQUIRE(fingerprint_set_allows(v->fingerprints, f, fields, mdb_txn_id(v->txn)),
            store_suspect(v->store));
    return ERR_OK;
}

/* LMDB reuses the number of a transaction that did not commit, so its changes are undone here. */
enum err fingerprint_begin(struct store_view *v)
{
    struct fingerprint_set *set = atomic_load(&v->env->fingerprints);
    if (set == NULL || atomic_load(&v->env->unchecked)) {
        return ERR_OK;
    }
    if (v->cursors != NULL && !fingerprint_set_undo(set, mdb_txn_id(v->txn))) {
        atomic_store(&v->env->unchecked, true);
        return ERR_OK;
    }
    v->fingerprints = set;
    v->state = of_state(v);
    return check(v, v->state, FINGERPRINT_VALUE);
}

enum err fingerprint_check_row(const struct store_view *v,
                               enum store_table table,
                               struct bytes key,
                               struct bytes value)
{
    return check(v, of_row(hash_key(table, key), value), FINGERPRINT_VALUE);
}

enum err fingerprint_check_gap(const struct store_view *v,
                               enum store_table table,
                               struct bytes before,
                               struct bytes after)
{
    return check(v, of_gap(hash_key(table, before), hash_key(table, after)), FINGERPRINT_NEXT);
}

bool fingerprint_may_exist(const struct store_view *v, enum store_table table, struct bytes key)
{
    return fingerprint_set_has(v->fingerprints, of_key(hash_key(table, key)), 0);
}

/* -- following the writer -- */

void fingerprint_prefetch(const struct store_view *v, enum store_table table, struct bytes key)
{
    fingerprint_set_prefetch(v->fingerprints, of_key(hash_key(table, key)));
}

/* Checks one field of a fingerprint, and changes it. */
static enum err change(const struct store_view *v,
                       struct fingerprint from,
                       struct fingerprint to,
                       uint64_t field)
{
    REQUIRE(fingerprint_set_change(v->fingerprints, from, to.bits, field, mdb_txn_id(v->txn)),
            store_suspect(v->store));
    return ERR_OK;
}

enum err fingerprint_insert(const struct store_view *v, const struct fingerprint_row *r)
{
    const uint64_t before = hash_key(r->table, r->before);
    const uint64_t key = hash_key(r->table, r->key);
    const uint64_t after = hash_key(r->table, r->after);
    TRY(change(v, of_gap(before, after), of_gap(before, key), FINGERPRINT_NEXT));
    return fingerprint_set_add(v->fingerprints, linked(of_row(key, r->value), key, after),
                               mdb_txn_id(v->txn));
}

enum err fingerprint_delete(const struct store_view *v, const struct fingerprint_row *r)
{
    const uint64_t before = hash_key(r->table, r->before);
    const uint64_t key = hash_key(r->table, r->key);
    const uint64_t after = hash_key(r->table, r->after);
    const struct fingerprint own = linked(of_row(key, r->value), key, after);
    REQUIRE(fingerprint_set_has(v->fingerprints, own, UINT64_MAX), store_suspect(v->store));
    TRY(change(v, of_gap(before, key), of_gap(before, after), FINGERPRINT_NEXT));
    fingerprint_set_remove(v->fingerprints, own, mdb_txn_id(v->txn));
    return ERR_OK;
}

enum err fingerprint_replace(const struct store_view *v,
                             enum store_table table,
                             struct bytes key,
                             struct bytes old,
                             struct bytes value)
{
    const uint64_t hash = hash_key(table, key);
    return change(v, of_row(hash, old), of_row(hash, value), FINGERPRINT_VALUE);
}

enum err fingerprint_commit(struct store_view *v)
{
    if (v->fingerprints == NULL) {
        return ERR_OK;
    }
    const uint64_t txn = mdb_txn_id(v->txn);
    REQUIRE(fingerprint_set_has(v->fingerprints, v->state, UINT64_MAX), store_suspect(v->store));
    TRY(fingerprint_set_add(v->fingerprints, of_state(v), txn));
    fingerprint_set_remove(v->fingerprints, v->state, txn);
    return ERR_OK;
}
