/* SPDX-License-Identifier: Apache-2.0 */
/* Holds a store's fingerprints in memory (fingerprint.h). The set follows the writer's open
 * transaction. A journal of the latest changes serves readers of earlier snapshots, and undoes an
 * aborted transaction. `txn` is LMDB's number of a transaction. Thread-safe. */
#ifndef RINGKEEP_KEYRING_STORE_FINGERPRINT_SET_H
#define RINGKEEP_KEYRING_STORE_FINGERPRINT_SET_H

#include "base/bytes.h"

/* The fields of fingerprint.bits. The key's field and the shard determine where it is kept. */
#define FINGERPRINT_KEY UINT64_C(0xfffff00000000000)
#define FINGERPRINT_VALUE UINT64_C(0x00000fffffc00000)
#define FINGERPRINT_NEXT UINT64_C(0x00000000003fffff)

struct fingerprint {
    uint64_t bits; /* never 0 in the set */
    uint8_t shard;
};

struct fingerprint_set;

/* Returns an empty set for the state that `txn` committed, or NULL if memory is short. */
struct fingerprint_set *fingerprint_set_open(uint64_t txn);
void fingerprint_set_close(struct fingerprint_set *s); /* accepts NULL */

/* Whether a current fingerprint equals `f` in its key and in `fields`. */
bool fingerprint_set_has(struct fingerprint_set *s, struct fingerprint f, uint64_t fields);
/* Like fingerprint_set_has, but also accepts what was removed after `txn`. Accepts anything if the
 * journal does not reach back that far. */
bool fingerprint_set_allows(struct fingerprint_set *s,
                            struct fingerprint f,
                            uint64_t fields,
                            uint64_t txn);

/* The remaining functions are for the writer, which reads the set without its lock. */

bool fingerprint_set_holds(const struct fingerprint_set *s, struct fingerprint f, uint64_t fields);
void fingerprint_set_prefetch(const struct fingerprint_set *s, struct fingerprint f);
/* Finds `f` by its key and `field`, and sets that field from `bits`. False if there is none. */
bool fingerprint_set_change(
    struct fingerprint_set *s, struct fingerprint f, uint64_t bits, uint64_t field, uint64_t txn);
/* Adds to a set that no other thread knows yet, without a journal entry. ERR_NOMEM. */
enum err fingerprint_set_load(struct fingerprint_set *s, struct fingerprint f) MUST_USE;
enum err fingerprint_set_add(struct fingerprint_set *s,
                             struct fingerprint f,
                             uint64_t txn) MUST_USE;
/* Removes one fingerprint, which must be in the set. */
void fingerprint_set_remove(struct fingerprint_set *s, struct fingerprint f, uint64_t txn);
/* Undoes the changes of `txn`. Returns false if they have overflowed the journal. */
bool fingerprint_set_undo(struct fingerprint_set *s, uint64_t txn);

#endif
