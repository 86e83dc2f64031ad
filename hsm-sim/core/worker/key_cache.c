/* SPDX-License-Identifier: Apache-2.0 */
/* A hash table whose entries are also in one list, the least recently used first. */
#include "hsm-sim/core/worker/key_cache.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "base/checksum.h"
#include "hsm-sim/core/worker/internal.h"

#define IDLE_MS (2 * (uint64_t)LIMIT_KEY_CHECK_MS) /* a busy login is checked more often */

struct entry {
    struct session_keys keys; /* first, so that it converts to its entry */
    LIST_ENTRY(entry) bucket; /* unused while the handle is 0 */
    TAILQ_ENTRY(entry) order;
};
LIST_HEAD(bucket, entry);
TAILQ_HEAD(order, entry);

struct key_cache {
    struct bucket bucket[LIMIT_KEY_CACHE];
    struct order order;
    unsigned count;
};

static struct bucket *bucket_of(struct key_cache *c, uint64_t handle)
{
    return &c->bucket[(handle * HASH_FACTOR >> 32) % LIMIT_KEY_CACHE];
}

static void wipe(struct entry *x)
{
    struct session_keys *k = &x->keys;
    if (k->handle != 0) {
        LIST_REMOVE(x, bucket);
    }
    seal_ring_drop(&k->ring);
    worker_masking_drop(k);
    xaes_close(k->ck);
    for (unsigned i = 0; i < k->past_count; i++) {
        xaes_close(k->past[i].ck);
    }
    bytes_wipe(k, sizeof *k);
}

struct session_keys *key_cache_find(struct key_cache *c, uint64_t handle)
{
    struct entry *x = LIST_FIRST(bucket_of(c, handle));
    while (x != NULL && x->keys.handle != handle) {
        x = LIST_NEXT(x, bucket);
    }
    return (struct session_keys *)x;
}

struct session_keys *key_cache_add(struct key_cache *c, uint64_t handle)
{
    struct entry *x = TAILQ_FIRST(&c->order);
    if (x != NULL && (x->keys.handle == 0 || c->count == LIMIT_KEY_CACHE)) {
        wipe(x);
        key_cache_touch(c, &x->keys);
    } else {
        x = calloc(1, sizeof *x);
        if (x == NULL) {
            return NULL;
        }
        TAILQ_INSERT_TAIL(&c->order, x, order);
        c->count++;
    }
    x->keys.handle = handle;
    LIST_INSERT_HEAD(bucket_of(c, handle), x, bucket);
    return &x->keys;
}

void key_cache_touch(struct key_cache *c, struct session_keys *k)
{
    struct entry *x = (struct entry *)k;
    TAILQ_REMOVE(&c->order, x, order);
    TAILQ_INSERT_TAIL(&c->order, x, order);
}

void key_cache_remove(struct key_cache *c, struct session_keys *k)
{
    struct entry *x = (struct entry *)k;
    wipe(x);
    TAILQ_REMOVE(&c->order, x, order);
    TAILQ_INSERT_HEAD(&c->order, x, order);
}

/* Frees the oldest entries until `keep` remain, or one was checked after `until_ms`. */
static void shrink(struct key_cache *c, unsigned keep, uint64_t until_ms)
{
    struct entry *x = TAILQ_FIRST(&c->order);
    while (x != NULL && c->count > keep && x->keys.checked_ms <= until_ms) {
        struct entry *next = TAILQ_NEXT(x, order);
        wipe(x);
        TAILQ_REMOVE(&c->order, x, order);
        free(x);
        c->count--;
        x = next;
    }
}

void key_cache_trim(struct key_cache *c, uint64_t now_ms)
{
    if (now_ms >= IDLE_MS) {
        shrink(c, LIMIT_KEY_CACHE_IDLE, now_ms - IDLE_MS);
    }
}

enum err key_cache_open(struct key_cache **out)
{
    struct key_cache *c = calloc(1, sizeof *c);
    REQUIRE(c != NULL, ERR_NOMEM);
    TAILQ_INIT(&c->order);
    *out = c;
    return ERR_OK;
}

void key_cache_close(struct key_cache *c)
{
    if (c != NULL) {
        shrink(c, 0, UINT64_MAX);
        free(c);
    }
}
