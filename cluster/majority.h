/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a member that is really without a majority from one that is only briefly unable to confirm
 * its state (docs/internals/replication.md 29 and 30). */
#ifndef RINGKEEP_CLUSTER_MAJORITY_H
#define RINGKEEP_CLUSTER_MAJORITY_H

#include <stdbool.h>

struct cluster;

/* True once this member has tried in vain for longer than an election or a reconnection takes, and
 * knows of no better member. Only then may its own state show that something is missing. */
bool cluster_lacks_majority(const struct cluster *c);
/* True while this member has just started, and has had no time to learn whether it is behind. */
bool cluster_is_starting(const struct cluster *c);
/* True if a peer has said that its newer membership list lacks this member. A member that was
 * deleted while it was down learns of that in no other way. Loop thread. */
bool cluster_is_disowned(const struct cluster *c);

#endif
