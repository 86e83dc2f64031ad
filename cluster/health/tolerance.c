/* SPDX-License-Identifier: Apache-2.0 */
/* A write needs a voter that exchanges messages with a majority, itself included. With blocked
 * paths it matters which voters fail, so this tries every set; there are about 2^LIMIT_VOTERS. */
#include "cluster/health/tolerance.h"

#include <sys/param.h>

struct graph {
    unsigned count;
    int majority;
    uint32_t working;            /* the voters that acknowledge what reaches them */
    uint32_t damaged;            /* those that acknowledge, but cannot lead */
    uint32_t cut[LIMIT_MEMBERS]; /* those to or from which each member's path is blocked */
};

static bool acknowledges(const struct cluster_member *m)
{
    return (m->self || m->alive) && m->rollback != REPLICA_ROLLBACK_BEHIND &&
           m->space != CLUSTER_SPACE_SHORT && !m->network.stuck;
}

static void add_cuts(struct graph *g, const struct cluster_member *members, enum cluster_block kind)
{
    for (unsigned to = 0; to < g->count; to++) {
        const uint32_t blocked = members[to].network.blocked[kind];
        g->cut[to] |= blocked;
        for (unsigned from = 0; from < g->count; from++) {
            g->cut[from] |= ((blocked >> from) & 1u) << to;
        }
    }
}

/* The acknowledgments that the best leader among `running` would get. */
static int best_support(const struct graph *g, uint32_t running)
{
    int best = 0;
    for (unsigned i = 0; i < g->count; i++) {
        if ((((running & ~g->damaged) >> i) & 1u) != 0) {
            best = MAX(best, __builtin_popcount(running & ~g->cut[i]));
        }
    }
    return best;
}

int tolerance_of(const struct cluster_member *members, unsigned count)
{
    struct graph g = { .count = count };
    int voters = 0;
    for (unsigned i = 0; i < count; i++) {
        if (members[i].vote == REPLICA_VOTER) {
            voters++;
            g.damaged |= (uint32_t)members[i].damaged << i;
            g.working |= (uint32_t)acknowledges(&members[i]) << i;
        }
    }
    g.majority = voters / 2 + 1;
    add_cuts(&g, members, CLUSTER_BLOCK_PEER);
    int spare = best_support(&g, g.working) - g.majority;
    add_cuts(&g, members, CLUSTER_BLOCK_CONNECT); /* an election may need new connections */
    for (uint32_t failed = g.working; failed != 0 && spare > 0; failed = (failed - 1) & g.working) {
        if (best_support(&g, g.working & ~failed) < g.majority) {
            spare = MIN(spare, __builtin_popcount(failed) - 1);
        }
    }
    return spare;
}
