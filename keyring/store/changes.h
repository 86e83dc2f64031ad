/* SPDX-License-Identifier: Apache-2.0 */
/* The recent history of objects created, changed and destroyed in each keyring, ordered by log
 * index. A search that has seen an earlier state reads only the newer changes
 * (docs/internals/load-balancing.md 8).
 *
 * The history is derived from the commands and is not part of the state digest, so members may keep
 * different amounts. Each keyring keeps its last LIMIT_CHANGES. The history restarts after an older
 * release has written to the store, and for a keyring whose objects were all removed at once. */
#ifndef RINGKEEP_KEYRING_STORE_CHANGES_H
#define RINGKEEP_KEYRING_STORE_CHANGES_H

#include "keyring/store/store.h"

struct change {
    uint64_t index, handle;
    uint8_t object_id[ID_SIZE];
    uint64_t generation; /* after the change; 0: destroyed */
    bool is_private;
};

/* -- writer: in the command's own transaction ------------------------------------------- */
enum err changes_note(struct store_txn *t,
                      struct bytes keyring_id,
                      const struct change *c) MUST_USE;
/* Marks the keyring's history up to this index as unknown. */
enum err changes_invalidate(struct store_txn *t, struct bytes keyring_id, uint64_t index) MUST_USE;
/* Queues a deleted keyring's history for changes_sweep, which removes a few rows per command. */
enum err changes_purge(struct store_txn *t, struct bytes keyring_id) MUST_USE;
enum err changes_sweep(struct store_txn *t) MUST_USE;

/* -- readers ------------------------------------------------------------------------------ */
/* Visits the changes after this index in order; an object appears once per change. ERR_TOO_OLD:
 * some are no longer recorded. cb returns ERR_NOTFOUND to stop early without an error. */
typedef enum err (*changes_cb)(void *arg, const struct change *c);
enum err changes_each(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t after,
                      changes_cb cb,
                      void *arg) MUST_USE;

#endif
