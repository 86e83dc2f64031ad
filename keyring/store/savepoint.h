/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the writer take back a part of its transaction. Savepoints do not nest. */
#ifndef RINGKEEP_KEYRING_STORE_SAVEPOINT_H
#define RINGKEEP_KEYRING_STORE_SAVEPOINT_H

#include "keyring/store/store.h"

struct store_savepoint {
    struct store_txn *txn;
    struct buf undo;
    unsigned writes;
};
void store_savepoint_begin(struct store_savepoint *p, struct store_txn *t);
/* Gives every row the value that it had at the savepoint. An error is a local failure. */
enum err store_savepoint_undo(struct store_savepoint *p) MUST_USE;
void store_savepoint_end(struct store_savepoint *p);
#define STORE_SAVEPOINT_SCOPED __attribute__((cleanup(store_savepoint_end))) struct store_savepoint

#endif
