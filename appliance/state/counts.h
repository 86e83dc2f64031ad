/* SPDX-License-Identifier: Apache-2.0 */
/* Counters for frequent events. Only the loop thread writes them, with no lock, no allocation and
 * two clock reads per request. Any thread may read. */
#ifndef RINGKEEP_APPLIANCE_STATE_COUNTS_H
#define RINGKEEP_APPLIANCE_STATE_COUNTS_H

#include <stdatomic.h>

#include "appliance/state/load.h"
#include "appliance/task/appliance.h"
#include "base/histogram.h"

#define COUNTS_KINDS 64u /* greater than every client frame type */
#define COUNTS_STRICT 3u /* number of values of keyring policy 52 (strict) */

typedef _Atomic uint64_t counts_number;

struct counts_keyring {
    atomic_bool used; /* set once `id` is written, which then never changes */
    uint8_t id[ID_SIZE];
    counts_number answered[2]; /* [0] failed and [1] successful requests */
};
#define COUNTS_KEYRINGS 65536u /* hash slots; only the first LIMIT_KEYRINGS are counted */
_Static_assert(COUNTS_KEYRINGS > LIMIT_KEYRINGS, "every search ends at a free slot");

struct counts {
    counts_number request[COUNTS_KINDS][COUNTS_STRICT][ERR_COUNT];
    struct histogram times[COUNTS_KINDS][COUNTS_STRICT];
    counts_number admin[ERR_COUNT];
    struct counts_keyring *keyrings; /* NULL if per-keyring counters are off */
    unsigned keyrings_used;
    struct load load; /* loop thread only */
};

enum err counts_open(bool keyrings, struct counts **out) MUST_USE;
void counts_close(struct counts *c); /* accepts NULL */

/* counts_begin, counts_request and counts_admin do nothing if a->counts is NULL. */
uint64_t counts_begin(const struct appliance *a);
struct counted {
    unsigned kind, strict;
    enum err result;
    uint64_t arrived_ns;       /* from counts_begin; the request is not counted if 0 */
    const uint8_t *keyring_id; /* NULL if the request had no session */
};
void counts_request(const struct appliance *a, const struct counted *r, unsigned times);
void counts_admin(const struct appliance *a, enum err e);

static inline uint64_t counts_read(const counts_number *n)
{
    return atomic_load_explicit(n, memory_order_relaxed);
}
/* Returns the number of completed requests of this frame type and strict mode. */
static inline uint64_t counts_answered(const struct counts *c, unsigned kind, unsigned strict)
{
    return histogram_count(&c->times[kind][strict]);
}
/* Rejected passwords, across all kinds of login. */
uint64_t counts_logins_refused(const struct counts *c);

#endif
