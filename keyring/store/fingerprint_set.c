/* SPDX-License-Identifier: Apache-2.0 */
/* A multiset of fingerprints with linear probing. It is divided into shards that grow separately
 * and in small steps, which bounds both the pause and the unused memory. */
#include "keyring/store/fingerprint_set.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "keyring/limits.h"

#define SHARDS 256u
#define KEY_SHIFT 44u
#define KEY_BITS 20u

struct shard {
    uint64_t *slot; /* 0 marks a free slot */
    size_t size, count;
};

struct change {
    uint64_t bits, txn;
    uint8_t shard;
    bool added;
};

struct fingerprint_set {
    pthread_mutex_t lock;
    struct shard shard[SHARDS];
    uint64_t complete_after; /* the journal holds all changes of later transactions */
    uint64_t first, end;     /* positions in the journal, which is a ring */
    struct change journal[LIMIT_FINGERPRINT_JOURNAL];
};

/* -- one shard -- */

static size_t start_of(const struct shard *h, uint64_t bits)
{
    return (size_t)((bits >> KEY_SHIFT) * h->size >> KEY_BITS);
}

static size_t after(const struct shard *h, size_t at)
{
    if (at + 1 == h->size) {
        return 0;
    }
    return at + 1;
}

static uint64_t *find(const struct shard *h, uint64_t bits, uint64_t fields)
{
    if (h->count == 0) {
        return NULL;
    }
    for (size_t at = start_of(h, bits); h->slot[at] != 0; at = after(h, at)) {
        if (((h->slot[at] ^ bits) & (FINGERPRINT_KEY | fields)) == 0) {
            return &h->slot[at];
        }
    }
    return NULL;
}

static void insert(struct shard *h, uint64_t bits)
{
    size_t at = start_of(h, bits);
    while (h->slot[at] != 0) {
        at = after(h, at);
    }
    h->slot[at] = bits;
    h->count++;
}

/* Keeps the shard at most three quarters full after one more insertion. */
static enum err reserve(struct shard *h)
{
    if ((h->count + 1) * 4 <= h->size * 3) {
        return ERR_OK;
    }
    struct shard larger = { .size = h->size + h->size / 3 + 16 };
    larger.slot = calloc(larger.size, sizeof *larger.slot);
    REQUIRE(larger.slot != NULL, ERR_NOMEM);
    for (size_t at = 0; at < h->size; at++) {
        if (h->slot[at] != 0) {
            insert(&larger, h->slot[at]);
        }
    }
    free(h->slot);
    *h = larger;
    return ERR_OK;
}

static size_t distance(const struct shard *h, size_t from, size_t to)
{
    if (to >= from) {
        return to - from;
    }
    return to + h->size - from;
}

/* Fills the hole with later entries that would otherwise become unreachable. */
static void erase(struct shard *h, uint64_t bits)
{
    const uint64_t *found = find(h, bits, UINT64_MAX);
    assert(found != NULL);
    size_t hole = (size_t)(found - h->slot);
    for (size_t at = after(h, hole); h->slot[at] != 0; at = after(h, at)) {
        if (distance(h, start_of(h, h->slot[at]), at) >= distance(h, hole, at)) {
            h->slot[hole] = h->slot[at];
            hole = at;
        }
    }
    h->slot[hole] = 0;
    h->count--;
}

/* -- the journal -- */

static struct change *change_at(struct fingerprint_set *s, uint64_t position)
{
    return &s->journal[position % LIMIT_FINGERPRINT_JOURNAL];
}

static void record(struct fingerprint_set *s, struct fingerprint f, uint64_t txn, bool added)
{
    if (s->end - s->first == LIMIT_FINGERPRINT_JOURNAL) {
        s->complete_after = change_at(s, s->first++)->txn;
    }
    *change_at(s, s->end++) = (struct change){ f.bits, txn, f.shard, added };
}

static uint64_t first_change_after(struct fingerprint_set *s, uint64_t txn)
{
    uint64_t low = s->first, high = s->end;
    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        if (change_at(s, middle)->txn > txn) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* Starts with the oldest change. The reader's version of a row that changes often, such as a busy
 * keyring's, was among the first to be removed. */
static bool changed_after(struct fingerprint_set *s,
                          struct fingerprint f,
                          uint64_t fields,
                          uint64_t txn)
{
    for (uint64_t at = first_change_after(s, txn); at < s->end; at++) {
        const struct change *c = change_at(s, at);
        if (((c->bits ^ f.bits) & (FINGERPRINT_KEY | fields)) == 0 && c->shard == f.shard) {
            return true;
        }
    }
    return false;
}

/* -- the set -- */

struct fingerprint_set *fingerprint_set_open(uint64_t txn)
{
    struct fingerprint_set *s = calloc(1, sizeof *s);
    if (s != NULL) {
        (void)pthread_mutex_init(&s->lock, NULL);
        s->complete_after = txn;
    }
    return s;
}

void fingerprint_set_close(struct fingerprint_set *s)
{
    if (s == NULL) {
        return;
    }
    for (unsigned i = 0; i < SHARDS; i++) {
        free(s->shard[i].slot);
    }
    (void)pthread_mutex_destroy(&s->lock);
    free(s);
}

bool fingerprint_set_has(struct fingerprint_set *s, struct fingerprint f, uint64_t fields)
{
    (void)pthread_mutex_lock(&s->lock);
    const bool found = find(&s->shard[f.shard], f.bits, fields) != NULL;
    (void)pthread_mutex_unlock(&s->lock);
    return found;
}

bool fingerprint_set_allows(struct fingerprint_set *s,
                            struct fingerprint f,
                            uint64_t fields,
                            uint64_t txn)
{
    (void)pthread_mutex_lock(&s->lock);
    const bool allowed = find(&s->shard[f.shard], f.bits, fields) != NULL ||
                         txn < s->complete_after || changed_after(s, f, fields, txn);
    (void)pthread_mutex_unlock(&s->lock);
    return allowed;
}

enum err fingerprint_set_load(struct fingerprint_set *s, struct fingerprint f)
{
    assert(f.bits != 0);
    TRY(reserve(&s->shard[f.shard]));
    insert(&s->shard[f.shard], f.bits);
    return ERR_OK;
}

enum err fingerprint_set_add(struct fingerprint_set *s, struct fingerprint f, uint64_t txn)
{
    (void)pthread_mutex_lock(&s->lock);
    const enum err e = fingerprint_set_load(s, f);
    if (e == ERR_OK) {
        record(s, f, txn, true);
    }
    (void)pthread_mutex_unlock(&s->lock);
    return e;
}

void fingerprint_set_remove(struct fingerprint_set *s, struct fingerprint f, uint64_t txn)
{
    (void)pthread_mutex_lock(&s->lock);
    erase(&s->shard[f.shard], f.bits);
    record(s, f, txn, false);
    (void)pthread_mutex_unlock(&s->lock);
}

bool fingerprint_set_change(
    struct fingerprint_set *s, struct fingerprint f, uint64_t bits, uint64_t field, uint64_t txn)
{
    assert((field & FINGERPRINT_KEY) == 0);
    uint64_t *found = find(&s->shard[f.shard], f.bits, field);
    if (found == NULL) {
        return false;
    }
    (void)pthread_mutex_lock(&s->lock);
    record(s, (struct fingerprint){ *found, f.shard }, txn, false);
    *found = (*found & ~field) | (bits & field);
    record(s, (struct fingerprint){ *found, f.shard }, txn, true);
    (void)pthread_mutex_unlock(&s->lock);
    return true;
}

bool fingerprint_set_holds(const struct fingerprint_set *s, struct fingerprint f, uint64_t fields)
{
    return find(&s->shard[f.shard], f.bits, fields) != NULL;
}

void fingerprint_set_prefetch(const struct fingerprint_set *s, struct fingerprint f)
{
    const struct shard *h = &s->shard[f.shard];
    if (h->count > 0) {
        __builtin_prefetch(&h->slot[start_of(h, f.bits)]);
    }
}

/* Shards never shrink, so a removed fingerprint fits again. */
bool fingerprint_set_undo(struct fingerprint_set *s, uint64_t txn)
{
    (void)pthread_mutex_lock(&s->lock);
    const bool complete = txn > s->complete_after;
    while (complete && s->end > s->first && change_at(s, s->end - 1)->txn == txn) {
        const struct change *c = change_at(s, --s->end);
        if (c->added) {
            erase(&s->shard[c->shard], c->bits);
        } else {
            insert(&s->shard[c->shard], c->bits);
        }
    }
    (void)pthread_mutex_unlock(&s->lock);
    return complete;
}
