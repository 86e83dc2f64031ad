/* SPDX-License-Identifier: Apache-2.0 */
/* Runs many key operations in one call through a queue (client/queue.c). The queue is kept for the
 * keyring's next batch; there is one per concurrent thread. */
#include "client/batch.h"

#include <stdlib.h>
#include <string.h>

#include "client/route.h"

#define BATCH_DEPTH 256u
#define BATCH_POLL_MS 1000u
#define MAX_CACHED_BATCHES 16u

struct client_batch {
    struct ringkeep_queue *queue;
    uint8_t keyring_id[ID_SIZE];
    struct client_batch *next;
};

static void end_batch(struct client_batch *b, void (*end)(struct ringkeep_queue *q))
{
    end(b->queue);
    free(b);
}

static void end_all(struct ringkeep_client *c, void (*end)(struct ringkeep_queue *q))
{
    while (c->batches != NULL) {
        struct client_batch *b = c->batches;
        c->batches = b->next;
        end_batch(b, end);
    }
}

void client_batches_close(struct ringkeep_client *c)
{
    end_all(c, ringkeep_queue_close);
}

void client_batches_forget(struct ringkeep_client *c)
{
    end_all(c, client_queue_forget);
}

void client_batches_close_descriptors(struct ringkeep_client *c)
{
    for (struct client_batch *b = c->batches; b != NULL; b = b->next) {
        client_queue_close_descriptors(b->queue);
    }
}

static struct client_batch *take_cached(struct ringkeep_client *c,
                                        const uint8_t keyring_id[ID_SIZE])
{
    client_lock(c);
    struct client_batch **at = &c->batches;
    while (*at != NULL && memcmp((*at)->keyring_id, keyring_id, ID_SIZE) != 0) {
        at = &(*at)->next;
    }
    struct client_batch *b = *at;
    if (b != NULL) {
        *at = b->next;
    }
    client_unlock(c);
    return b;
}

/* Caches the queue for reuse. If the cache is full, the least recently used queue is closed. */
static void cache_batch(struct ringkeep_client *c, struct client_batch *b)
{
    unsigned count = 1;
    client_lock(c);
    b->next = c->batches;
    c->batches = b;
    struct client_batch **at = &b->next;
    while (*at != NULL && count < MAX_CACHED_BATCHES) {
        at = &(*at)->next;
        count++;
    }
    struct client_batch *old = *at;
    *at = NULL;
    client_unlock(c);
    if (old != NULL) {
        end_batch(old, ringkeep_queue_close);
    }
}

static enum err open_batch(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           struct client_batch **out)
{
    struct client_batch *b = take_cached(c, keyring_id);
    if (b != NULL) {
        *out = b;
        return ERR_OK;
    }
    b = calloc(1, sizeof(*b));
    if (b == NULL) {
        return ERR_NOMEM;
    }
    memcpy(b->keyring_id, keyring_id, ID_SIZE);
    const enum err e = (enum err)ringkeep_queue_open(c, keyring_id, BATCH_DEPTH, 0, &b->queue);
    if (e != ERR_OK) {
        free(b);
        return e;
    }
    *out = b;
    return ERR_OK;
}

static void on_done(void *arg, const struct ringkeep_result *result)
{
    struct ringkeep_item *item = arg;
    item->error = result->error;
    if (result->error != ERR_OK) {
        return;
    }
    if (result->size > item->out_size) {
        item->error = ERR_TOO_LARGE;
    } else if (result->size > 0) {
        memcpy(item->out, result->data, result->size);
    }
    item->out_size = result->size;
}

/* Submits items until the queue is full, and returns the index of the next item. A rejected item
 * gets its error code. */
static size_t submit_some(struct client_batch *b,
                          struct ringkeep_item *items,
                          size_t from,
                          size_t count)
{
    size_t i = from;
    for (; i < count; i++) {
        const int e = ringkeep_queue_operate(b->queue, &items[i].use, on_done, &items[i]);
        if (e == ERR_BUSY && ringkeep_queue_pending(b->queue) > 0) {
            return i;
        }
        items[i].error = e;
    }
    return i;
}

static int first_error(const struct ringkeep_item *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (items[i].error != ERR_OK) {
            return items[i].error;
        }
    }
    return ERR_OK;
}

int ringkeep_operate_many(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          struct ringkeep_item *items,
                          size_t count)
{
    c = client_route(c, keyring_id);
    struct client_batch *b = NULL;
    TRY(open_batch(c, keyring_id, &b));
    size_t next = submit_some(b, items, 0, count);
    while (next < count || ringkeep_queue_pending(b->queue) > 0) {
        (void)ringkeep_queue_poll(b->queue, BATCH_POLL_MS);
        next = submit_some(b, items, next, count);
    }
    if (client_is_virtual(c, keyring_id)) {
        end_batch(b, ringkeep_queue_close); /* an idle queue would count as load on its member */
    } else {
        cache_batch(c, b);
    }
    return first_error(items, count);
}

static void on_revealed(void *arg, const struct ringkeep_result *result)
{
    struct client_value *item = arg;
    item->error = (enum err)result->error;
}

enum err client_reveal_many(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            struct client_value *items,
                            size_t count)
{
    c = client_route(c, keyring_id);
    struct client_batch *b = NULL;
    TRY(open_batch(c, keyring_id, &b));
    for (size_t i = 0; i < count; i++) {
        items[i].error = client_queue_reveal(b->queue, &items[i], on_revealed, &items[i]);
    }
    while (ringkeep_queue_pending(b->queue) > 0) {
        (void)ringkeep_queue_poll(b->queue, BATCH_POLL_MS);
    }
    cache_batch(c, b);
    return ERR_OK;
}

struct generation {
    ringkeep_object_cb cb;
    void *arg;
    int error;
};

static void on_generated(void *arg, const struct ringkeep_result *result)
{
    struct generation *g = arg;
    if (result->error == ERR_OK) {
        (void)g->cb(g->arg, &result->objects[0]);
    } else if (g->error == ERR_OK) {
        g->error = result->error;
    }
}

enum err client_generate_many(struct ringkeep_client *c,
                              const uint8_t keyring_id[ID_SIZE],
                              const struct ringkeep_keygen_params *with,
                              unsigned count,
                              ringkeep_object_cb cb,
                              void *arg)
{
    c = client_route(c, keyring_id);
    struct client_batch *b = NULL;
    struct generation g = { cb, arg, ERR_OK };
    TRY(open_batch(c, keyring_id, &b));
    for (unsigned i = 0; i < count && g.error == ERR_OK; i++) {
        g.error = ringkeep_queue_generate(b->queue, with, on_generated, &g);
    }
    while (ringkeep_queue_pending(b->queue) > 0) {
        (void)ringkeep_queue_poll(b->queue, BATCH_POLL_MS);
    }
    cache_batch(c, b);
    return (enum err)g.error;
}
