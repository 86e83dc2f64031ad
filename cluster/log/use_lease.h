/* SPDX-License-Identifier: Apache-2.0 */
/* The lease under which a member uses keys of strict keyrings without asking the leader
 * (docs/internals/replication.md 1). The member reads its clock and then requests a read index. A
 * majority thereby confirms that a view at that index contains everything committed earlier, and
 * the lease lasts LIMIT_USE_LEASE_MS from the clock reading.
 *
 * A command is settled, meaning that no member still uses what it revoked, once every member has
 * applied it, or once LIMIT_USE_LEASE_MS plus the clock skew has passed since its commit was seen.
 *
 * This header holds only the decisions, in milliseconds of one member's boot clock; use_lease.c
 * sends the requests. A plain value; loop thread. */
#ifndef RINGKEEP_CLUSTER_LOG_USE_LEASE_H
#define RINGKEEP_CLUSTER_LOG_USE_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster/limits.h"

struct use_lease {
    uint64_t until_ms; /* expiry, exclusive */
    uint64_t index;    /* minimum index of a view under this lease */
    uint64_t left_ms;  /* when a member, which may still hold a lease, last left */
};

/* Grants a lease from asked_ms, which must be read before the request is sent. The reply to an
 * older request than that of the current lease has no effect. */
static inline void use_lease_grant(struct use_lease *l, uint64_t asked_ms, uint64_t index)
{
    if (asked_ms + LIMIT_USE_LEASE_MS > l->until_ms) {
        l->until_ms = asked_ms + LIMIT_USE_LEASE_MS;
        l->index = index;
    }
}
static inline bool use_lease_holds(const struct use_lease *l, uint64_t now_ms)
{
    return now_ms + 1 < l->until_ms; /* 1 ms of margin, since both times are rounded down */
}
/* Whether the lease permits a key use in a store view at view_index. */
static inline bool use_lease_covers(const struct use_lease *l, uint64_t now_ms, uint64_t view_index)
{
    return use_lease_holds(l, now_ms) && l->index <= view_index;
}
/* True once half of the lease has elapsed, so that it should be renewed. */
static inline bool use_lease_is_due(const struct use_lease *l, uint64_t now_ms)
{
    return now_ms + LIMIT_USE_LEASE_MS / 2 >= l->until_ms;
}
/* The time, on this member's clock, from seeing a commit until all earlier leases have expired. */
static inline uint64_t use_lease_wait_ms(void)
{
    return LIMIT_USE_LEASE_MS + LIMIT_USE_LEASE_MS * LIMIT_USE_LEASE_SKEW / 100u + 1u;
}
static inline void use_lease_left(struct use_lease *l, uint64_t now_ms)
{
    l->left_ms = now_ms;
}
/* True if confirmations from the listed members suffice. They do not while a member that left
 * recently, and is no longer asked, may still hold a lease. */
static inline bool use_lease_counts_all(const struct use_lease *l, uint64_t now_ms)
{
    return now_ms >= l->left_ms + use_lease_wait_ms();
}

#endif
