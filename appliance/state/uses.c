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
    bool shared;  /* it has had several clients, which are in uses.clients */
};
SLIST_HEAD(bucket, row);
TAILQ_HEAD(rows, row);

struct uses {
    pthread_mutex_t lock; /* for `taken` and each row's `use` */
    uint64_t factor;      /* random odd multiplier of the hash */
    uint64_t since_s;
    bool queues, all_kinds, keeps_clients;
    unsigned taken, length[LISTS];
    struct rows list[LISTS];
    unsigned share[1u << SHARE_BITS]; /* queued rows, by the hash of their keyring */
    struct bucket bucket[1u << BUCKET_BITS];
    struct row row[LIMIT_USES];
    struct use_clients clients[LIMIT_USES]; /* apart, so that only shared rows touch them */
    unsigned first_caller, caller_count;
    struct use_caller caller[USE_CALLERS];
};

_Static_assert(sizeof(struct uses) <= 38u << 20, "the manual states this limit");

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
    row->shared = false;
    SLIST_INSERT_HEAD(bucket_of(u, use->keyring_id, use->handle), row, chain);
    append(u, row);
}

static bool needs_report(const struct use *known, const struct use *use)
{
    return known->last_s / LAST_USE_STEP_S != use->last_s / LAST_USE_STEP_S ||
           use->handle == LAST_USE_OF_KEYRING ||
           memcmp(known->object_id, use->object_id, ID_SIZE) != 0;
}

/* Returns true for the client's first use in this hour, unless the list has already overflowed in
 * it. That bounds a key's reports, however many clients it has. */
static bool note_client(struct uses *u, struct row *row, const struct use *use)
{
    struct use_clients *clients = &u->clients[row - u->row];
    if (memcmp(row->use.object_id, use->object_id, ID_SIZE) != 0) {
        row->shared = false;
        return false;
    }
    if (!row->shared) {
        if (memcmp(row->use.client, use->client, DIGEST_SIZE) == 0 ||
            use_kind_of(use->handle) != LAST_USE_SERVED) {
            return false;
        }
        row->shared = true;
        *clients = (struct use_clients){ 0 };
        (void)use_clients_add(clients, row->use.client, row->use.last_s);
    }
    if (use->last_s < row->use.last_s) {
        use_clients_rewind(clients, use->last_s);
    }
    const uint64_t before_s = use_clients_add(clients, use->client, use->last_s);
    return before_s / LAST_USE_STEP_S != use->last_s / LAST_USE_STEP_S;
}

/* With a full queue, the clients wait for the key's next report. */
static void queue_clients(struct uses *u, struct row *row)
{
    if (row->list == QUEUED) {
        row->changed = true;
    } else if (may_queue(u, &row->use)) {
        row->changed = true;
        move_to_end(u, row);
    }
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
    const bool is_new_client = note_client(u, row, use);
    const uint64_t count = row->use.count;
    row->use = *use;
    row->use.count += count;
    row->changed = row->changed || changes;
    if (moves) {
        move_to_end(u, row);
    }
    if (is_new_client && u->keeps_clients) {
        queue_clients(u, row);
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

static const struct use_clients *clients_of(const struct uses *u, const struct row *row)
{
    return row != NULL && row->shared ? &u->clients[row - u->row] : NULL;
}

const struct use_clients *uses_clients(struct uses *u, const struct use *use)
{
    return clients_of(u, find(u, use->keyring_id, use->handle));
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

void uses_queue_clients(struct uses *u, bool kept)
{
    for (unsigned i = 0; kept && !u->keeps_clients && i < u->taken; i++) {
        if (u->row[i].shared) {
            queue_clients(u, &u->row[i]);
        }
    }
    u->keeps_clients = kept;
}

unsigned uses_queued(const struct uses *u)
{
    return u->length[QUEUED];
}

unsigned uses_peek(struct uses *u, unsigned limit, uses_visit_cb *visit, void *arg)
{
    unsigned count = 0;
    for (struct row *row = TAILQ_FIRST(&u->list[QUEUED]); row != NULL && count < limit; count++) {
        visit(arg, &row->use, u->keeps_clients ? clients_of(u, row) : NULL);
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

/* -- callers -- */

unsigned uses_callers_queued(const struct uses *u)
{
    return u->caller_count;
}

struct use_caller *uses_caller(struct uses *u, unsigned at)
{
    return &u->caller[(u->first_caller + at) % USE_CALLERS];
}

struct use_caller *uses_callers_append(struct uses *u)
{
    return uses_caller(u, u->caller_count++);
}

void uses_callers_dequeue(struct uses *u, unsigned count)
{
    u->first_caller = (u->first_caller + count) % USE_CALLERS;
    u->caller_count -= count;
}
