/* SPDX-License-Identifier: Apache-2.0 */
/* A member's client requests in each minute of the last hour, derived from its counters. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_LOAD_H
#define RINGKEEP_APPLIANCE_STATE_LOAD_H

#include "appliance/limits.h"
#include "base/bytes.h"

struct counts;

struct load_step {
    uint64_t number; /* Unix time / LIMIT_LOAD_STEP_S */
    uint64_t operations, errors, time_ns;
};
struct load {
    struct load_step step[LIMIT_LOAD_STEPS]; /* a ring, indexed by step number */
    struct load_step total;                  /* cumulative counts at the last sample */
};
/* The summed load of several members, oldest step first. */
struct load_sum {
    uint64_t first; /* step number of step[0] */
    struct load_step step[LIMIT_LOAD_STEPS];
    unsigned members[LIMIT_LOAD_STEPS];
};

void load_sample(struct counts *c, uint64_t now_s);
/* Appends each step as four u64 values. Returns ERR_NOTFOUND if c is NULL. */
enum err load_encode(const struct counts *c, struct buf *out) MUST_USE;
/* Adds one member's encoded history to the sum. Returns ERR_MALFORMED if its size is wrong. */
enum err load_add(struct load_sum *sum, struct bytes encoded) MUST_USE;

#endif
