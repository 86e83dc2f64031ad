/* SPDX-License-Identifier: Apache-2.0 */
/* A chained hash table of key uses. Rows are handed out in order, so memory is touched only as keys
 * are used. The hash depends on a random number, so that clients cannot provoke collisions. */
#include "appliance/state/uses.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "appliance/limits.h"
#include "keyring/store/last_use.h"

#define BUCKET_BITS 16u
#define SHARE_BITS 10u
#define CHUNK 4096u /* slots scanned each time the lock is taken */

/* Each row is in one list, oldest first. A queued row is never evicted. */
enum list { QUEUED, PLAIN, COUNTED, LISTS };

struct row {
    struct use use;
    SLIST_ENTRY(row) chain;
    TAILQ_ENTRY(row) order;
    enum list list;
    bool changed; /* it needs a newer report than that of the last uses_peek */
};
SLIST_HEAD(bucket, row);
TAILQ_HEAD(rows, row);

struct uses {
    pthread_mutex_t lock; /* for `taken` and each row's `use` */
    uint64_t factor;      /* random odd multiplier of the hash */
    uint64_t since_s;
    bool queues, all_kinds;
    unsigned taken, length[LISTS];
    struct rows list[LISTS];
    unsigned share[1u << SHARE_BITS]; /* queued rows, by the hash of their keyring */
    struct bucket bucket[1u << BUCKET_BITS];
    struct row row[LIMIT_USES];
};

_Static_assert(sizeof(struct uses) <= 16u << 20, "the manual states this limit");

enum err uses_open(const struct random_source *random, struct uses **out)
{
    struct uses *u = calloc(1, sizeof *u);
    if (u == NULL) {
        return ERR_NOMEM;
    }
    (void)pthread_mutex_init(&u->lock, NULL);
    u->factor = random_u64(random) | 1;
    for (unsigned i = 0; i < LISTS; i++) {
        TAILQ_INIT(&u->list[i]);
    }
    *out = u;
    return ERR_OK;
}

/* -- rows -- */

/* The second round spreads consecutive handles, whatever the multiplier. */
static uint64_t hash(const struct uses *u, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    const uint64_t mixed = (get_u64(keyring_id) ^ get_u64(keyring_id + 8) ^ handle) * u->factor;
    return (mixed ^ mixed >> 32) * u->factor;
}

static struct bucket *bucket_of(struct uses *u, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    return &u->bucket[hash(u, keyring_id, handle) >> (64 - BUCKET_BITS)];
}

static unsigned *share_of(struct uses *u, const struct use *use)
{
    return &u->share[hash(u, use->keyring_id, 0) >> (64 - SHARE_BITS)];
}

static struct row *find(struct uses *u, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    struct row *row = SLIST_FIRST(bucket_of(u, keyring_id, handle));
    while (row != NULL &&
           (row->use.handle != handle || memcmp(row->use.keyring_id, keyring_id, ID_SIZE) != 0)) {
        row = SLIST_NEXT(row, chain);
    }
    return row;
}

static bool is_kept(const struct uses *u, const struct use *use)
{
    return u->all_kinds || use_kind_of(use->handle) == LAST_USE_SERVED;
}

static void append(struct uses *u, struct row *row)
{
    row->list = row->use.count > 0 ? COUNTED : PLAIN;
    if (row->changed && u->queues && is_kept(u, &row->use)) {
        row->list = QUEUED;
        (*share_of(u, &row->use))++;
    }
    TAILQ_INSERT_TAIL(&u->list[row->list], row, order);
    u->length[row->list]++;
}

static void detach(struct uses *u, struct row *row)
{
    if (row->list == QUEUED) {
        (*share_of(u, &row->use))--;
    }
    TAILQ_REMOVE(&u->list[row->list], row, order);
    u->length[row->list]--;
}

static void move_to_end(struct uses *u, struct row *row)
{
    detach(u, row);
    append(u, row);
}

static struct row *evict(struct uses *u)
{
    const bool counted = u->length[PLAIN] == 0 || u->length[COUNTED] > LIMIT_USES_COUNTED;
    struct row *oldest = TAILQ_FIRST(&u->list[counted ? COUNTED : PLAIN]);
    struct bucket *bucket = bucket_of(u, oldest->use.keyring_id, oldest->use.handle);
    if (oldest->changed && is_kept(u, &oldest->use)) {
        uses_lose(u, oldest->use.last_s);
    }
    detach(u, oldest);
    SLIST_REMOVE(bucket, oldest, row, chain);
    return oldest;
}

static bool may_queue(struct uses *u, const struct use *use)
{
    if (u->length[QUEUED] < LIMIT_USES - LIMIT_USES_RESERVED) {
        return true;
    }
    return u->length[QUEUED] < LIMIT_USES &&
           (use->handle == LAST_USE_OF_KEYRING || *share_of(u, use) < LIMIT_USES_SHARE);
}

static void insert(struct uses *u, const struct use *use)
{
    struct row *row;
    if (u->taken < LIMIT_USES) {
        row = &u->row[u->taken++];
    } else {
        row = evict(u);
    }
    row->use = *use;
    row->changed = true;
    SLIST_INSERT_HEAD(bucket_of(u, use->keyring_id, use->handle), row, chain);
    append(u, row);
}

static bool needs_report(const struct use *known, const struct use *use)
{
    return known->last_s / LAST_USE_STEP_S != use->last_s / LAST_USE_STEP_S ||
           use->handle == LAST_USE_OF_KEYRING ||
           memcmp(known->object_id, use->object_id, ID_SIZE) != 0;
}

/* Returns false if the queue has no space for the use. */
static bool record(struct uses *u, const struct use *use)
{
    struct row *row = find(u, use->keyring_id, use->handle);
    const bool changes = row == NULL || needs_report(&row->use, use);
    const bool is_queued = row != NULL && row->list == QUEUED;
    if (changes && !is_queued && !may_queue(u, use)) {
        return false;
    }
    if (row == NULL) {
        insert(u, use);
        return true;
    }
    const bool moves = !is_queued && (changes || row->use.last_s != use->last_s);
    const uint64_t count = row->use.count;
    row->use = *use;
    row->use.count += count;
    row->changed = row->changed || changes;
    if (moves) {
        move_to_end(u, row);
    }
    return true;
}

void uses_add(struct uses *u, const struct use *use)
{
    (void)pthread_mutex_lock(&u->lock);
    if (!record(u, use)) {
        struct use loss = { .handle = LAST_USE_OF_KEYRING, .last_s = use->last_s };
        memcpy(loss.keyring_id, use->keyring_id, ID_SIZE);
        if (!record(u, &loss)) {
            uses_lose(u, use->last_s);
        }
    }
    (void)pthread_mutex_unlock(&u->lock);
}

/* -- reading -- */

const struct use *uses_find(struct uses *u, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    const struct row *row = find(u, keyring_id, handle);
    return row == NULL ? NULL : &row->use;
}

static bool is_wanted(const struct use *use, struct uses_filter filter)
{
    return (use->count > 0 || !filter.counted) &&
           (filter.keyring_id == NULL || memcmp(use->keyring_id, filter.keyring_id, ID_SIZE) == 0);
}

unsigned uses_copy(
    struct uses *u, struct uses_filter filter, struct use *out, unsigned capacity, unsigned *from)
{
    unsigned at = *from, count = 0, taken = LIMIT_USES;
    while (at < taken && count < capacity) {
        (void)pthread_mutex_lock(&u->lock);
        taken = u->taken;
        for (const unsigned end = MIN(at + CHUNK, taken); at < end && count < capacity; at++) {
            if (is_wanted(&u->row[at].use, filter)) {
                out[count++] = u->row[at].use;
            }
        }
        (void)pthread_mutex_unlock(&u->lock);
    }
    *from = at < taken ? at : 0;
    return count;
}

/* -- losses -- */

void uses_lose(struct uses *u, uint64_t at_s)
{
    u->since_s = MAX(u->since_s, at_s + 1);
}

uint64_t uses_since(struct uses *u, const uint8_t *keyring_id)
{
    const struct use *loss = NULL;
    if (keyring_id != NULL) {
        loss = uses_find(u, keyring_id, LAST_USE_OF_KEYRING);
    }
    if (loss == NULL) {
        return u->since_s;
    }
    return MAX(u->since_s, loss->last_s + 1);
}

void uses_loss_stored(struct uses *u, uint64_t since_s)
{
    if (u->since_s == since_s) {
        u->since_s = 0;
    }
}

/* -- the queue -- */

void uses_start_queue(struct uses *u)
{
    if (u->queues) {
        return;
    }
    u->queues = true;
    for (unsigned i = 0; i < u->taken; i++) {
        move_to_end(u, &u->row[i]);
    }
}

void uses_queue_all_kinds(struct uses *u)
{
    if (u->all_kinds) {
        return;
    }
    u->all_kinds = true;
    for (unsigned i = 0; i < u->taken; i++) {
        if (use_kind_of(u->row[i].use.handle) != LAST_USE_SERVED) {
            move_to_end(u, &u->row[i]);
        }
    }
}

unsigned uses_queued(const struct uses *u)
{
    return u->length[QUEUED];
}

unsigned uses_peek(struct uses *u,
                   unsigned limit,
                   void (*visit)(void *arg, const struct use *use),
                   void *arg)
{
    unsigned count = 0;
    for (struct row *row = TAILQ_FIRST(&u->list[QUEUED]); row != NULL && count < limit; count++) {
        visit(arg, &row->use);
        row->changed = false;
        row = TAILQ_NEXT(row, order);
    }
    return count;
}

void uses_dequeue(struct uses *u, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        move_to_end(u, TAILQ_FIRST(&u->list[QUEUED]));
    }
}
