/* SPDX-License-Identifier: Apache-2.0 */
/* The table of floors: an array in chunks, with a chained hash index by keyring id. */
#include "hsm-sim/core/state/floors.h"

#include <assert.h>
#include <string.h>

#include "base/checksum.h"

_Static_assert(LIMIT_KEYRING_FLOORS > LIMIT_KEYRINGS, "every keyring has a floor");
_Static_assert(LIMIT_KEYRING_FLOORS % KEYMGR_FLOOR_CHUNK == 0, "the last chunk is complete");

/* Mixes the whole id, because the caller of `keyring create` chooses it. */
static size_t bucket_of(const uint8_t id[ID_SIZE])
{
    const uint64_t mixed = (get_u64(id) ^ get_u64(id + ID_SIZE / 2)) * HASH_FACTOR;
    return (size_t)(mixed >> (64 - KEYMGR_FLOOR_HASH_BITS));
}

struct keymgr_floor *keymgr_floors_at(const struct keymgr_floors *t, unsigned index)
{
    assert(index < t->count);
    struct keymgr_floor *chunk = (void *)t->chunk[index / KEYMGR_FLOOR_CHUNK].data;
    return &chunk[index % KEYMGR_FLOOR_CHUNK];
}

struct keymgr_floor *keymgr_floors_find(const struct keymgr_floors *t, const uint8_t id[ID_SIZE])
{
    struct keymgr_floor *f = t->bucket[bucket_of(id)];
    while (f != NULL && !id_equal(f->keyring_id, id)) {
        f = f->next;
    }
    return f;
}

void keymgr_floors_drop_annex(struct keymgr_floors *t, struct keymgr_floor *f)
{
    t->annex_bytes -= f->annex.size;
    secret_drop(&f->annex);
}

void keymgr_floor_clear_failures(struct keymgr_floor *f, unsigned at)
{
    f->failures[at] = f->in_flight[at];
    f->wait_until[at] = 0;
    f->exempt.failures[at] = f->exempt.in_flight[at];
    f->exempt.wait_until[at] = 0;
}

static bool floor_is_busy(const struct keymgr_floor *f)
{
    return !bytes_all_zero(bytes_of(f->in_flight, sizeof f->in_flight)) ||
           !bytes_all_zero(bytes_of(f->exempt.in_flight, sizeof f->exempt.in_flight));
}

static bool is_worth_keeping(const struct keymgr_floor *f)
{
    return f->share_count != 0 || !bytes_all_zero(bytes_of(f->failures, sizeof f->failures));
}

/* Floors without failed logins or shares are evicted first, then the least recently used. There are
 * more floors than keyrings, so eviction happens only after keyrings have been deleted. */
static bool evicts_before(const struct keymgr_floor *a, const struct keymgr_floor *b)
{
    const bool keep_a = is_worth_keeping(a), keep_b = is_worth_keeping(b);
    if (keep_a != keep_b) {
        return keep_b;
    }
    return a->used < b->used;
}

/* Empties a floor for reuse. */
static struct keymgr_floor *evict(struct keymgr_floors *t)
{
    struct keymgr_floor *f = NULL;
    for (unsigned i = 0; i < t->count; i++) {
        struct keymgr_floor *g = keymgr_floors_at(t, i);
        if (!floor_is_busy(g) && (f == NULL || evicts_before(g, f))) {
            f = g;
        }
    }
    assert(f != NULL); /* LIMIT_SCRYPT_QUEUE bounds the busy ones */
    struct keymgr_floor **link = &t->bucket[bucket_of(f->keyring_id)];
    while (*link != f) {
        link = &(*link)->next;
    }
    *link = f->next;
    keymgr_floors_drop_annex(t, f);
    bytes_wipe(f, sizeof *f);
    return f;
}

static struct keymgr_floor *grow(struct keymgr_floors *t)
{
    struct secret *chunk = &t->chunk[t->count / KEYMGR_FLOOR_CHUNK];
    if (chunk->data == NULL &&
        secret_alloc(chunk, KEYMGR_FLOOR_CHUNK * sizeof(struct keymgr_floor)) != ERR_OK) {
        return NULL;
    }
    t->count++;
    return keymgr_floors_at(t, t->count - 1);
}

struct keymgr_floor *keymgr_floors_get(struct keymgr_floors *t, const uint8_t id[ID_SIZE])
{
    struct keymgr_floor *f = keymgr_floors_find(t, id);
    if (f != NULL) {
        return f;
    }
    f = t->count < LIMIT_KEYRING_FLOORS ? grow(t) : evict(t);
    if (f != NULL) {
        memcpy(f->keyring_id, id, ID_SIZE);
        f->next = t->bucket[bucket_of(id)];
        t->bucket[bucket_of(id)] = f;
    }
    return f;
}

void keymgr_floors_clear(struct keymgr_floors *t)
{
    for (unsigned i = 0; i < t->count; i++) {
        keymgr_floors_drop_annex(t, keymgr_floors_at(t, i));
    }
    for (unsigned i = 0; i < sizeof t->chunk / sizeof t->chunk[0]; i++) {
        secret_drop(&t->chunk[i]);
    }
    memset(t, 0, sizeof *t);
}
