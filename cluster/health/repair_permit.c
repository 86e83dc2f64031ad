/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a damaged member may restart to repair itself. Loop thread.
 *
 * A member that replaces its log loses its vote, so the others must be a majority that can elect a
 * leader and unseal it. One that replaces its store keeps its log and its vote, so half of the
 * voters are enough. Otherwise neither member of a pair could ever be repaired. */
#include "cluster/health/internal.h"

bool others_is_sound(const struct peer *p)
{
    return peer_is_alive(p) && p->store == CLUSTER_STORE_SOUND && !p->differs;
}

static bool can_help(const struct peer *p, enum others_task task, uint64_t applied)
{
    if (task == OTHERS_REPLACE_STORE) {
        return peer_is_alive(p); /* a damaged one votes too, and turns.c finds the source */
    }
    if (!peer_is_alive(p) || p->damaged || p->differs || p->applied_index < applied) {
        return false;
    }
    return p->up && p->authorized && p->rollback != REPLICA_ROLLBACK_BEHIND;
}

bool others_suffice(struct cluster *c, enum others_task task, uint64_t applied)
{
    struct replica_server server[LIMIT_MEMBERS];
    const unsigned n = replica_servers(c->replica, server, LIMIT_MEMBERS);
    unsigned voters = 0, healthy = 0;
    for (unsigned i = 0; i < n; i++) {
        if (server[i].vote != REPLICA_VOTER) {
            continue;
        }
        voters++;
        if (can_help(peer_find(c, server[i].raft_id), task, applied)) {
            healthy++;
        }
    }
    if (task == OTHERS_REPLACE_LOG) {
        return healthy * 2 > voters;
    }
    return healthy > 0 && healthy * 2 >= voters;
}
