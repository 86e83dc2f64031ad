/* SPDX-License-Identifier: Apache-2.0 */
/* Counts requests, results and latencies for metrics. Only the loop thread writes. */
#include "appliance/state/counts.h"

#include <stdlib.h>
#include <string.h>

enum err counts_open(bool keyrings, struct counts **out)
{
    struct counts *c = calloc(1, sizeof *c);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    if (keyrings) {
        c->keyrings = calloc(COUNTS_KEYRINGS, sizeof *c->keyrings);
        if (c->keyrings == NULL) {
            free(c);
            return ERR_NOMEM;
        }
    }
    *out = c;
    return ERR_OK;
}

void counts_close(struct counts *c)
{
    if (c != NULL) {
        free(c->keyrings);
        free(c);
    }
}

/* There is only one writer, so an atomic read-modify-write is unnecessary. */
static void add(counts_number *n, uint64_t more)
{
    atomic_store_explicit(n, counts_read(n) + more, memory_order_relaxed);
}

/* Counts a keyring's request. Ids are random, so their first bytes serve as the hash. */
static void add_keyring(struct counts *c, const uint8_t id[ID_SIZE], bool succeeded, unsigned times)
{
    for (uint64_t i = get_u64(id);; i++) {
        struct counts_keyring *k = &c->keyrings[i % COUNTS_KEYRINGS];
        if (!atomic_load_explicit(&k->used, memory_order_relaxed)) {
            if (c->keyrings_used == LIMIT_KEYRINGS) {
                return;
            }
            c->keyrings_used++;
            memcpy(k->id, id, ID_SIZE);
            atomic_store_explicit(&k->used, true, memory_order_release);
        } else if (memcmp(k->id, id, ID_SIZE) != 0) {
            continue;
        }
        add(&k->answered[succeeded], times);
        return;
    }
}

uint64_t counts_begin(const struct appliance *a)
{
    if (a->counts == NULL) {
        return 0;
    }
    return a->clock->mono_ns(a->clock->impl);
}

void counts_request(const struct appliance *a, const struct counted *r, unsigned times)
{
    struct counts *c = a->counts;
    if (c == NULL || r->arrived_ns == 0 || r->kind >= COUNTS_KINDS || r->strict >= COUNTS_STRICT ||
        (unsigned)r->result >= ERR_COUNT) {
        return;
    }
    const uint64_t took_ns = a->clock->mono_ns(a->clock->impl) - r->arrived_ns;
    add(&c->request[r->kind][r->strict][r->result], times);
    histogram_add(&c->times[r->kind][r->strict], took_ns, times);
    if (c->keyrings != NULL && r->keyring_id != NULL) {
        add_keyring(c, r->keyring_id, r->result == ERR_OK, times);
    }
}

void counts_admin(const struct appliance *a, enum err e)
{
    if (a->counts != NULL && (unsigned)e < ERR_COUNT) {
        add(&a->counts->admin[e], 1);
    }
}

static uint64_t results(const struct counts *c, enum err e)
{
    uint64_t all = counts_read(&c->admin[e]);
    for (unsigned i = 0; i < COUNTS_KINDS * COUNTS_STRICT; i++) {
        all += counts_read(&c->request[i / COUNTS_STRICT][i % COUNTS_STRICT][e]);
    }
    return all;
}

uint64_t counts_logins_refused(const struct counts *c)
{
    return results(c, ERR_PIN_INCORRECT) + results(c, ERR_PIN_LOCKED) + results(c, ERR_PIN_WAIT);
}
