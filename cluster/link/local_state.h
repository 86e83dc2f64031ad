/* SPDX-License-Identifier: Apache-2.0 */
/* This member's own identifiers, kept in its store but outside the state digest. The loop thread
 * may write them only before the replica is open; afterwards the applier thread is the store's only
 * writer. */
#ifndef RINGKEEP_CLUSTER_LINK_LOCAL_STATE_H
#define RINGKEEP_CLUSTER_LINK_LOCAL_STATE_H

#include "keyring/store/query.h"

struct local_state {
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    uint8_t member_id[ID_SIZE]; /* taken from this member's row, if that exists */
    uint8_t data_uuid[ID_SIZE]; /* identifies this data directory */
    uint64_t raft_id;           /* random, never reused */
};

/* Calls cb for each member's row. If the state is marked damaged, visits the readable rows, because
 * this member must find its peers to fetch a replacement. */
enum err local_state_each_member(struct store *store,
                                 const struct store_view *view,
                                 query_each_member_cb cb,
                                 void *arg) MUST_USE;
/* ERR_NOTFOUND: this member belongs to no cluster. */
enum err local_state_load(struct store *store, struct local_state *out) MUST_USE;
/* Saves the identifiers durably. `seeds` is a packed JoinWelcome, or empty for the first member. */
enum err local_state_save(struct store *store,
                          const struct local_state *local_state,
                          struct bytes seeds) MUST_USE;
/* Returns the saved JoinWelcome, or ERR_NOTFOUND. */
enum err local_state_seeds(const struct store_view *view, struct bytes *out) MUST_USE;

#endif
