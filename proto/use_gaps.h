/* SPDX-License-Identifier: Apache-2.0 */
/* The intervals in which a crashed or removed member can have served key uses that it never
 * reported (docs/internals/key-usage.md). Start with {0}. The applier calls these functions, so
 * their results must never change. No I/O. */
#ifndef RINGKEEP_PROTO_USE_GAPS_H
#define RINGKEEP_PROTO_USE_GAPS_H

#include "base/bytes.h"

#define USE_GAPS 32u
#define USE_GAP_SIZE 16u /* encoded: from_s and to_s, little-endian */

struct use_gaps {
    unsigned count;
    struct use_gap {
        uint64_t from_s, to_s; /* to_s is the first second after it */
    } gap[USE_GAPS + 1];       /* disjoint, oldest first; the last is working space */
};

/* Beyond USE_GAPS, two neighbors become one, so the list always covers all that was added. */
void use_gaps_add(struct use_gaps *g, uint64_t from_s, uint64_t to_s);
/* The number of seconds from start_s on that are in a gap. */
uint64_t use_gaps_length(const struct use_gaps *g, uint64_t start_s);
struct bytes use_gaps_encode(const struct use_gaps *g, uint8_t out[USE_GAPS * USE_GAP_SIZE]);
/* Adds the encoded gaps, or returns false and adds none. */
bool use_gaps_decode(struct bytes encoded, struct use_gaps *g) MUST_USE;

#endif
