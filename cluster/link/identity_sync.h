/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the identity file (identity.h) in step with the store, and tells changes of the members
 * from damage to their rows. */
#ifndef RINGKEEP_CLUSTER_LINK_IDENTITY_SYNC_H
#define RINGKEEP_CLUSTER_LINK_IDENTITY_SYNC_H

#include "cluster/link/identity.h"

struct cluster;

/* Whether `now`, just loaded from the store, has lost or altered a member of `before` although the
 * membership list is the same. No command does that. */
bool identity_contradicts(struct store *store,
                          const struct directory *before,
                          const struct directory *now);
/* Call with rows that differ from the cluster's table of members. Saves them if the file lacks
 * them. Returns false if they are damaged and must not be used. Loop thread. */
bool identity_follow(struct cluster *c, const struct directory *rows) MUST_USE;
/* Writes the identifiers into the store, and the members as the seeds that a joiner would have. */
enum err identity_put(struct store *store, const struct identity *id) MUST_USE;

#endif
