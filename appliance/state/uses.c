/* SPDX-License-Identifier: Apache-2.0 */
/* A set-associative table of key usage counts. A key's WAYS candidate slots depend on its id and a
 * random per-process number, so that clients cannot predict which slots an id maps to. */
#include "appliance/state/uses.h"
#include "appliance/limits.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define WAYS 8u
#define CHUNK 4096u /* slots scanned each time the lock is taken */

struct uses {
    pthread_mutex_t lock;
    uint64_t factor; /* random odd multiplier of the hash */
    struct use row[LIMIT_USES];
};

_Static_assert(LIMIT_USES / WAYS == 1u << 12, "bits of the product that uses_add takes");

enum err uses_open(const struct random_source *random, struct uses **out)
{
    struct uses *u = calloc(1, sizeof *u);
    if (u == NULL) {
        return ERR_NOMEM;
    }
    (void)pthread_mutex_init(&u->lock, NULL);
    u->factor = random_u64(random) | 1;
    *out = u;
    return ERR_OK;
}

/* Returns the key's slot. If it has none, clears and returns the least recently used of its set. */
static struct use *find(struct uses *u,
                        const uint8_t keyring_id[ID_SIZE],
                        const uint8_t object_id[ID_SIZE])
{
    const uint64_t keyring = get_u64(keyring_id) ^ get_u64(keyring_id + 8);
    const uint64_t mixed = (keyring ^ get_u64(object_id) ^ get_u64(object_id + 8)) * u->factor;
    struct use *set = &u->row[(mixed >> 52) * WAYS], *oldest = set;
    for (unsigned i = 0; i < WAYS; i++) {
        if (set[i].count > 0 && memcmp(set[i].object_id, object_id, ID_SIZE) == 0 &&
            memcmp(set[i].keyring_id, keyring_id, ID_SIZE) == 0) {
            return &set[i];
        }
        if (set[i].last_s < oldest->last_s) {
            oldest = &set[i];
        }
    }
    *oldest = (struct use){ 0 };
    return oldest;
}

void uses_add(struct uses *u,
              const uint8_t keyring_id[ID_SIZE],
              const uint8_t object_id[ID_SIZE],
              uint64_t now_s)
{
    (void)pthread_mutex_lock(&u->lock);
    struct use *row = find(u, keyring_id, object_id);
    memcpy(row->keyring_id, keyring_id, ID_SIZE);
    memcpy(row->object_id, object_id, ID_SIZE);
    row->count++;
    row->last_s = now_s;
    (void)pthread_mutex_unlock(&u->lock);
}

static bool is_wanted(const struct use *row, const uint8_t *keyring_id)
{
    return row->count > 0 &&
           (keyring_id == NULL || memcmp(row->keyring_id, keyring_id, ID_SIZE) == 0);
}

unsigned uses_copy(
    struct uses *u, const uint8_t *keyring_id, struct use *out, unsigned capacity, unsigned *from)
{
    unsigned at = *from, count = 0;
    while (at < LIMIT_USES && count < capacity) {
        const unsigned end = at / CHUNK * CHUNK + CHUNK;
        (void)pthread_mutex_lock(&u->lock);
        for (; at < end && count < capacity; at++) {
            if (is_wanted(&u->row[at], keyring_id)) {
                out[count++] = u->row[at];
            }
        }
        (void)pthread_mutex_unlock(&u->lock);
    }
    *from = at < LIMIT_USES ? at : 0;
    return count;
}
