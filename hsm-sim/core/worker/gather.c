/* SPDX-License-Identifier: Apache-2.0 */
/* Queues the requests that a worker has taken from its ring, and groups them into multi-buffer
 * batches. */
#include "hsm-sim/core/worker/gather.h"

#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/boundary/repeat.h"
#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/inputs.h"
#include "proto/key/pkcs11_numbers.h"

struct gather {
    struct held held[GATHER_MAX];
    struct held *order[GATHER_MAX]; /* queued entries, oldest first, then free entries */
    unsigned count, max_count;
    struct worker *worker;
    struct secret taken; /* receives each request from the ring; a large one stays here */
    struct secret small; /* GATHER_MAX buffers of LIMIT_RING_SMALL bytes */
};

/* -- families --------------------------------------------------------------------------- */

/* Requests may share a multi-buffer batch if they have the same operation and key type. The key
 * size is known only after the key is unsealed. */
static unsigned family_of(const struct core_request *r)
{
    const struct mech_row *row = mech_find(r->mechanism);
    if (!core_deaths_may_repeat(r)) {
        return 0; /* a batched request runs twice, so it must be repeatable */
    }
    if (inputs_are_in(r)) {
        return 0; /* it fills batches by itself */
    }
    if (r->command == CORE_GENERATE_KEY ||
        (r->command == CORE_GENERATE_PAIR && r->mechanism == CKM_EC_KEY_PAIR_GEN)) {
        return r->command << 8 | 1;
    }
    const bool by_row = r->command == CORE_SIGN || r->command == CORE_VERIFY ||
                        r->command == CORE_DERIVE || r->command == CORE_DECRYPT;
    if (!by_row || row == NULL ||
        (row->key_type[0] != SEAL_KEY_RSA && row->key_type[0] != SEAL_KEY_EC)) {
        return 0;
    }
    return r->command << 8 | (row->key_type[0] + 1u);
}

/* -- filling the queue -- */

static bool holds_large(const struct gather *g)
{
    return g->count > 0 && g->order[g->count - 1]->frame == g->taken.data;
}

static void hold(struct gather *g, unsigned slot, size_t size)
{
    struct held *h = g->order[g->count++];
    h->slot = slot;
    h->size = size;
    h->frame = g->taken.data;
    if (size <= LIMIT_RING_SMALL) {
        h->frame = g->small.data + (size_t)(h - g->held) * LIMIT_RING_SMALL;
        memcpy(h->frame, g->taken.data, size);
        bytes_wipe(g->taken.data, size);
    }
    h->decoded = core_request_decode(bytes_of(h->frame, size), &h->request);
    if (h->decoded == ERR_OK && h->request.sealed.size > 0 && g->worker != NULL) {
        h->decoded = worker_stc_open(g->worker, h->frame, &h->request, &h->exchange);
    }
    if (h->decoded == ERR_OK && g->max_count > 1) {
        h->family = family_of(&h->request);
    } else {
        h->family = 0;
    }
}

enum err gather_fill(struct gather *g, struct ring *ring)
{
    while (g->count < g->max_count && !holds_large(g)) {
        size_t size = 0;
        unsigned slot = 0;
        const enum err e = ring_take(ring, g->taken.data, &size, &slot);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        hold(g, slot, size);
    }
    REQUIRE(g->count > 0, ERR_NOTFOUND);
    return ERR_OK;
}

/* -- forming batches -- */

unsigned gather_next(struct gather *g, struct held *out[MULTIBUF_WIDTH])
{
    unsigned count = 0, left = 0;
    struct held *rest[GATHER_MAX] = { 0 };
    const unsigned family = g->order[0]->family;
    for (unsigned i = 0; i < g->count; i++) {
        struct held *h = g->order[i];
        if (i == 0 || (family != 0 && h->family == family && count < MULTIBUF_WIDTH)) {
            out[count++] = h;
        } else {
            rest[left++] = h;
        }
    }
    memcpy(g->order, rest, left * sizeof *rest);
    memcpy(g->order + left, out, count * sizeof *out);
    g->count = left;
    return count;
}

void gather_done(struct held *const done[MULTIBUF_WIDTH], unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        bytes_wipe(done[i]->frame, done[i]->size);
        if (done[i]->exchange.head.sequence != 0) {
            bytes_wipe(&done[i]->exchange, sizeof done[i]->exchange);
        }
    }
}

/* -- opening and closing -- */

void gather_use_worker(struct gather *g, struct worker *w)
{
    g->worker = w;
}

void gather_ahead(struct gather *g, unsigned count)
{
    g->max_count = count;
}

enum err gather_open(struct gather **out)
{
    struct gather *g = calloc(1, sizeof *g);
    if (g == NULL) {
        return ERR_NOMEM;
    }
    g->max_count = 1;
    for (unsigned i = 0; i < GATHER_MAX; i++) {
        g->order[i] = &g->held[i];
    }
    if (secret_alloc(&g->taken, LIMIT_RING_LARGE) != ERR_OK ||
        secret_alloc(&g->small, (size_t)GATHER_MAX * LIMIT_RING_SMALL) != ERR_OK) {
        gather_close(g);
        return ERR_NOMEM;
    }
    *out = g;
    return ERR_OK;
}

void gather_close(struct gather *g)
{
    if (g == NULL) {
        return;
    }
    secret_drop(&g->taken);
    secret_drop(&g->small);
    free(g);
}
