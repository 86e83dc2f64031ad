/* SPDX-License-Identifier: Apache-2.0 */
/* What this member knows of itself, kept in its store outside the digest. Written
 * on the loop thread only before the replica is open: afterwards the applier's
 * thread owns the store's writing side. */
#ifndef RINGKEEP_CLUSTER_LINK_LOCAL_STATE_H
#define RINGKEEP_CLUSTER_LINK_LOCAL_STATE_H

#include "keyring/store/query.h"

struct local_state {
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    uint8_t member_id[ID_SIZE]; /* as its row has it, where there is one */
    uint8_t data_uuid[ID_SIZE]; /* of this data directory */
    uint64_t raft_id;           /* random, never used again */
};

/* cb for each member's row. Of a state that is marked as damaged those that can be read: another
 * member's state takes its place, and this one must find the others for that. */
enum err local_state_each_member(struct store *store,
                                 const struct store_view *view,
                                 query_each_member_cb cb,
                                 void *arg) MUST_USE;
/* ERR_NOTFOUND: this member belongs to no cluster. */
enum err local_state_load(struct store *store, struct local_state *out) MUST_USE;
/* seeds: packed JoinWelcome, or empty for the first member. Durable afterwards. */
enum err local_state_save(struct store *store,
                          const struct local_state *local_state,
                          struct bytes seeds) MUST_USE;
/* The saved JoinWelcome; ERR_NOTFOUND. */
enum err local_state_seeds(const struct store_view *view, struct bytes *out) MUST_USE;

#endif
