/* SPDX-License-Identifier: Apache-2.0 */
/* What was made, changed and destroyed in each keyring lately, by index, so that a search that
 * has seen a state of it reads only what is newer (docs/internals/load-balancing.md 8).
 *
 * Derived from the commands, and no part of the digest: members may remember differently much.
 * The last LIMIT_CHANGES of a keyring are kept; a store that an older release wrote to begins
 * anew, and so does a keyring whose objects all went at once. */
#ifndef RINGKEEP_KEYRING_STORE_CHANGES_H
#define RINGKEEP_KEYRING_STORE_CHANGES_H

#include "keyring/store/store.h"

struct change {
    uint64_t index, handle;
    uint8_t object_id[ID_SIZE];
    uint64_t generation; /* that it made; 0: destroyed */
    bool is_private;
};

/* -- writer: in the command's own transaction ------------------------------------------- */
enum err changes_note(struct store_txn *t,
                      struct bytes keyring_id,
                      const struct change *c) MUST_USE;
/* Nothing is known of the keyring up to this index. */
enum err changes_cut(struct store_txn *t, struct bytes keyring_id, uint64_t index) MUST_USE;
/* The keyring is deleted: its rows go with the next commands, a few with each. */
enum err changes_purge(struct store_txn *t, struct bytes keyring_id) MUST_USE;
enum err changes_sweep(struct store_txn *t) MUST_USE;

/* -- readers ------------------------------------------------------------------------------ */
/* Those after this index, by index; an object that was changed again comes again. ERR_TOO_OLD: not
 * all of them are remembered. cb: ERR_NOTFOUND to stop early without error. */
typedef enum err (*changes_cb)(void *arg, const struct change *c);
enum err changes_each(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t after,
                      changes_cb cb,
                      void *arg) MUST_USE;

#endif
