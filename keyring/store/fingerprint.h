/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies each read of a running store, since LMDB has no checksums and the digest can only be
 * checked as a whole (docs/internals/replication.md 22).
 *
 * Every row has a fingerprint in memory: hashes of its key, its value and the next row's key. The
 * start of each table has one too. A row is genuine if its key and value match. A key is absent,
 * and a scan has skipped nothing, if the rows on both sides of the gap are linked. The fingerprints
 * are taken from a state whose digest holds, and the writer maintains them. They guard against
 * accidents, not attackers: a wrong read passes with a probability of about 2^-21.
 *
 * Keys are in LMDB's form (store_key_in). An empty key stands for the start or the end of a table.
 * The checks return ERR_CORRUPT. They, and the updates, need a view with `fingerprints`. */
#ifndef RINGKEEP_KEYRING_STORE_FINGERPRINT_H
#define RINGKEEP_KEYRING_STORE_FINGERPRINT_H

#include "keyring/store/internal.h"

/* Sums of this hash are stored (state_copy.c), so it must never change. */
uint64_t fingerprint_hash_row(enum store_table table, struct bytes key, struct bytes value);

/* Takes the fingerprints of all rows. The caller must verify the view afterwards, and only then
 * store *out in its environment, with no write in between. */
enum err fingerprint_build(const struct store_view *v, struct fingerprint_set **out) MUST_USE;

/* Prepares a new view, and checks its index, timestamp and digest. */
enum err fingerprint_begin(struct store_view *v) MUST_USE;
/* Follows the index, timestamp and digest that the writer is about to commit. */
enum err fingerprint_commit(struct store_view *v) MUST_USE;

enum err fingerprint_check_row(const struct store_view *v,
                               enum store_table table,
                               struct bytes key,
                               struct bytes value) MUST_USE;
/* Checks that no row is missing between two keys. */
enum err fingerprint_check_gap(const struct store_view *v,
                               enum store_table table,
                               struct bytes before,
                               struct bytes after) MUST_USE;
/* Returns false if the key is certainly absent, which settles most misses without a gap check. */
bool fingerprint_may_exist(const struct store_view *v, enum store_table table, struct bytes key);

/* For the writer: starts to load the key's fingerprint into the cache, while LMDB searches. */
void fingerprint_prefetch(const struct store_view *v, enum store_table table, struct bytes key);

/* A row and the keys of its neighbors. */
struct fingerprint_row {
    enum store_table table;
    struct bytes before, key, value, after;
};
/* These also check the gap or the old row. */
enum err fingerprint_insert(const struct store_view *v, const struct fingerprint_row *r) MUST_USE;
enum err fingerprint_delete(const struct store_view *v, const struct fingerprint_row *r) MUST_USE;
enum err fingerprint_replace(const struct store_view *v,
                             enum store_table table,
                             struct bytes key,
                             struct bytes old,
                             struct bytes value) MUST_USE;

#endif
