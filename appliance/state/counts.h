/* SPDX-License-Identifier: Apache-2.0 */
/* Counters for frequent events. Only the loop thread writes them, with no lock, no allocation and
 * two clock reads per request. Any thread may read. */
#ifndef RINGKEEP_APPLIANCE_STATE_COUNTS_H
#define RINGKEEP_APPLIANCE_STATE_COUNTS_H

#include <stdatomic.h>

#include "appliance/state/load.h"
#include "appliance/task/appliance.h"

#define COUNTS_KINDS 64u /* client frames; all numbers are below */
#define COUNTS_STRICT 3u /* values of policy 52 */
#define COUNTS_BUCKETS 17u
/* Upper ends of the buckets but for the last, which has none. */
extern const uint64_t counts_bucket_us[COUNTS_BUCKETS - 1];

typedef _Atomic uint64_t counts_number;

struct counts_times {
    counts_number bucket[COUNTS_BUCKETS], sum_ns;
};
struct counts_keyring {
    atomic_bool used; /* the id stands, and never changes */
    uint8_t id[ID_SIZE];
    counts_number answered[2]; /* failed, done */
};
#define COUNTS_KEYRINGS 8192u /* slots for LIMIT_KEYRINGS; further ones are not distinguished */

struct counts {
    counts_number request[COUNTS_KINDS][COUNTS_STRICT][ERR_COUNT];
    struct counts_times times[COUNTS_KINDS][COUNTS_STRICT];
    counts_number admin[ERR_COUNT];
    struct counts_keyring *keyrings; /* NULL: per-keyring counters are off */
    unsigned keyrings_used;
    struct load load; /* loop thread only */
};

enum err counts_open(bool keyrings, struct counts **out) MUST_USE;
void counts_close(struct counts *c); /* NULL is fine */

/* These do nothing if monitoring is off (a->counts is NULL). */
uint64_t counts_begin(const struct appliance *a);
struct counted {
    unsigned kind, strict;
    enum err result;
    uint64_t came_ns;          /* from counts_begin; 0: monitoring was off, so not counted */
    const uint8_t *keyring_id; /* NULL: of no session */
};
void counts_request(const struct appliance *a, const struct counted *r);
void counts_admin(const struct appliance *a, enum err e);

static inline uint64_t counts_read(const counts_number *n)
{
    return atomic_load_explicit(n, memory_order_relaxed);
}
/* Of a kind and strictness. */
uint64_t counts_answered(const struct counts *c, unsigned kind, unsigned strict);
/* Rejected passwords, across all kinds of login. */
uint64_t counts_logins_refused(const struct counts *c);

#endif
