/* SPDX-License-Identifier: Apache-2.0 */
/* The lease under which a member uses keys of strict keyrings without a question to the leader
 * (docs/internals/replication.md 1): it noted its clock, then asked for a read index; for
 * LIMIT_USE_LEASE_MS from that note a majority has said that nothing was committed before which
 * a view at that index lacks. A command is settled, that is no member uses what it took away,
 * when every member shows it or LIMIT_USE_LEASE_MS and the clocks' difference have gone by
 * since its commit was seen.
 *
 * Only these decisions, on the boot clock of one member in milliseconds; use_lease.c has
 * the questions. A plain value; loop thread. */
#ifndef RINGKEEP_CLUSTER_LOG_USE_LEASE_H
#define RINGKEEP_CLUSTER_LOG_USE_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

struct use_lease {
    uint64_t until_ms; /* not at this moment any more */
    uint64_t index;    /* what every view under it has */
    uint64_t left_ms;  /* a member was last seen to go, which may hold a lease still */
};

/* asked_ms: noted before the question was sent. An answer to an earlier question than
 * the one that the lease stands on changes nothing. */
static inline void use_lease_grant(struct use_lease *l, uint64_t asked_ms, uint64_t index)
{
    if (asked_ms + LIMIT_USE_LEASE_MS > l->until_ms) {
        l->until_ms = asked_ms + LIMIT_USE_LEASE_MS;
        l->index = index;
    }
}
static inline bool use_lease_holds(const struct use_lease *l, uint64_t now_ms)
{
    return now_ms + 1 < l->until_ms; /* both are rounded down */
}
/* For a use in a view that has everything up to `shown`. */
static inline bool use_lease_covers(const struct use_lease *l, uint64_t now_ms, uint64_t shown)
{
    return use_lease_holds(l, now_ms) && l->index <= shown;
}
/* Half of it is gone: time to ask for the next. */
static inline bool use_lease_is_due(const struct use_lease *l, uint64_t now_ms)
{
    return now_ms + LIMIT_USE_LEASE_MS / 2 >= l->until_ms;
}
/* From seeing a commit until no lease of before is left, by this member's clock. */
static inline uint64_t use_lease_wait_ms(void)
{
    return LIMIT_USE_LEASE_MS + LIMIT_USE_LEASE_MS * LIMIT_USE_LEASE_SKEW / 100u + 1u;
}
static inline void use_lease_left(struct use_lease *l, uint64_t now_ms)
{
    l->left_ms = now_ms;
}
/* May the word of the members that are listed be enough? Not while one that went a
 * moment ago, whom nobody asks any more, may hold a lease. */
static inline bool use_lease_counts_all(const struct use_lease *l, uint64_t now_ms)
{
    return now_ms >= l->left_ms + use_lease_wait_ms();
}

#endif
