/* SPDX-License-Identifier: Apache-2.0 */
/* Caches what is read from the cluster. A value is used for at most LIMIT_GATEWAY_STALE_MS, and is
 * refreshed in the background after half of that. Concurrent misses share one read. Failures are
 * not cached. */
#ifndef RINGKEEP_GATEWAY_API_CACHE_H
#define RINGKEEP_GATEWAY_API_CACHE_H

#include "gateway/gateway.h"

/* The first member of a cached value, which is immutable. Only the loop counts references. */
struct cached {
    unsigned references;
    void (*drop)(struct cached *value);
};
void cached_release(struct cached *value); /* accepts NULL */

/* Loads a value on a pool thread, and sets its `drop`. *out may be set even on failure. */
typedef enum err (*cache_load_cb)(struct gateway_mount *m, const char *name, struct cached **out);

struct cache_waiter {
    /* Called once, possibly before cache_get returns. On success it owns a reference. */
    void (*done)(struct cache_waiter *w, enum err e, struct cached *value);
    uint64_t share;
    struct cache_waiter *next;
    uint64_t serial;  /* number of the last read started before this waiter arrived */
    bool crowded_out; /* the error is the pool's: too many requests wait */
};

#define CACHE_BUCKETS 1024u
struct cache {
    struct gateway_mount *mount;
    cache_load_cb load;
    struct gateway_pool *first_pool, *refresh_pool;
    bool keeps_nothing; /* each waiter gets a read that began after it arrived */
    struct cache_entry *buckets[CACHE_BUCKETS];
    size_t count;
    uint64_t serial;
};

void cache_get(struct cache *c, const char *name, struct cache_waiter *w);
/* Makes later calls of cache_get reload this name, or all names if it is NULL. */
void cache_invalidate(struct cache *c, const char *name);
/* Frees entries that have not been used for a while. Call it periodically. */
void cache_sweep(struct cache *c);

#endif
