/* SPDX-License-Identifier: Apache-2.0 */
/* Protects what the digest does not cover. Each commit writes a checksummed row to STORE_META with
 * a second copy of the applied index, the cluster time, the digest and the start of the change
 * history, and with a sum over the rows of the tables outside the digest. Older releases ignore the
 * row, so it counts only while it describes the store's current index. */
#ifndef RINGKEEP_KEYRING_STORE_STATE_COPY_H
#define RINGKEEP_KEYRING_STORE_STATE_COPY_H

#include "keyring/store/internal.h"

#define STATE_COPY_STATE (16u + DIGEST_SIZE)
#define STATE_COPY_CHANGES 16u
#define STATE_COPY_HASHED (STATE_COPY_STATE + STATE_COPY_CHANGES + 8u) /* all but the hash */

struct state_copy {
    uint8_t state[STATE_COPY_STATE], changes[STATE_COPY_CHANGES];
    uint64_t local_sum;
};

/* Returns false unless the row is intact. */
bool state_copy_decode(struct bytes row, struct state_copy *out);
/* Restores damaged values from the copy while a store is opened. ERR_CORRUPT: their row is lost. */
enum err state_copy_restore(struct store_env *env, MDB_txn *txn) MUST_USE;
/* Loads the writer's `local_sum`, or computes it if there is no current copy. */
enum err state_copy_begin(struct store_view *v) MUST_USE;
enum err state_copy_write(const struct store_view *v) MUST_USE;
/* Whether the view agrees with the copy, given the sum of fingerprint_hash_row over the rows
 * outside the digest. True if there is no current copy. */
bool state_copy_agrees(const struct store_view *v, uint64_t local_sum);

#endif
