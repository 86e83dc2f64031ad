/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each operation of a partition a start time, at even intervals. */
#include "appliance/task/rates.h"
#include "appliance/limits.h"

#define PROBES 16u
#define MS UINT64_C(1000000)

/* The partition's row, or else the candidate that has been idle longest. */
static size_t find(const struct rates *t, uint64_t order)
{
    size_t idle = order % LIMIT_KEYRINGS;
    for (unsigned i = 0; i < PROBES; i++) {
        const size_t at = (order + i) % LIMIT_KEYRINGS;
        if (t->row[at].order == order) {
            return at;
        }
        if (t->row[at].next_ns < t->row[idle].next_ns) {
            idle = at;
        }
    }
    return idle;
}

static struct rate *row_of(struct rates *t, uint64_t order)
{
    struct rate *r = &t->row[find(t, order)];
    if (r->order != order) {
        r->count = r->next_ns = 0;
        r->order = order;
    }
    return r;
}

void rates_add(struct rates *t, uint64_t order, unsigned count)
{
    row_of(t, order)->count += count;
}

enum err rates_take(
    struct rates *t, uint64_t order, uint32_t per_s, uint64_t now_ms, unsigned *wait_ms)
{
    struct rate *r = row_of(t, order);
    uint64_t start_ns;
    if (per_s != 0 && r->next_ns > now_ms * MS) {
        start_ns = r->next_ns;
    } else {
        start_ns = now_ms * MS;
    }
    const uint64_t ahead_ms = start_ns / MS - now_ms;
    if (ahead_ms > LIMIT_PARTITION_WAIT_MS) {
        return ERR_BUSY;
    }
    if (ahead_ms > LIMIT_PARTITION_BURST_MS) {
        *wait_ms = (unsigned)ahead_ms - LIMIT_PARTITION_BURST_MS;
    } else {
        *wait_ms = 0;
    }
    r->next_ns = start_ns + (per_s != 0 ? 1000 * MS / per_s : 0);
    r->count++;
    return ERR_OK;
}

uint64_t rates_count(const struct rates *t, uint64_t order)
{
    for (unsigned i = 0; i < PROBES; i++) {
        const struct rate *r = &t->row[(order + i) % LIMIT_KEYRINGS];
        if (r->order == order) {
            return r->count;
        }
    }
    return 0;
}
