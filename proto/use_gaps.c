/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a bounded, sorted list of intervals. */
#include "proto/use_gaps.h"

#include <string.h>

#define PRECISION 65536u /* of the ratio that selects two gaps to join */

static void join_with_next(struct use_gaps *g, unsigned at)
{
    if (g->gap[at + 1].to_s > g->gap[at].to_s) {
        g->gap[at].to_s = g->gap[at + 1].to_s;
    }
    g->count--;
    memmove(&g->gap[at + 1], &g->gap[at + 2], (g->count - at - 1) * sizeof g->gap[0]);
}

/* The neighbors whose distance is the smallest part of their age. A listing weighs the gaps against
 * a period that reaches back to them, so joining these costs it the least. */
static unsigned closest(const struct use_gaps *g)
{
    const uint64_t end_s = g->gap[g->count - 1].to_s;
    uint64_t min = UINT64_MAX;
    unsigned best = 0;
    for (unsigned i = 0; i + 1 < g->count; i++) {
        const uint64_t distance_s = g->gap[i + 1].from_s - g->gap[i].to_s;
        const uint64_t ratio = distance_s * PRECISION / (end_s - g->gap[i].to_s);
        if (ratio < min) {
            min = ratio;
            best = i;
        }
    }
    return best;
}

void use_gaps_add(struct use_gaps *g, uint64_t from_s, uint64_t to_s)
{
    if (from_s >= to_s) {
        return;
    }
    unsigned at = g->count++;
    for (; at > 0 && g->gap[at - 1].from_s > from_s; at--) {
        g->gap[at] = g->gap[at - 1];
    }
    g->gap[at] = (struct use_gap){ from_s, to_s };
    for (unsigned i = 0; i + 1 < g->count;) {
        if (g->gap[i + 1].from_s <= g->gap[i].to_s) {
            join_with_next(g, i);
        } else {
            i++;
        }
    }
    if (g->count > USE_GAPS) {
        join_with_next(g, closest(g));
    }
}

uint64_t use_gaps_length(const struct use_gaps *g, uint64_t start_s)
{
    uint64_t length_s = 0;
    for (const struct use_gap *gap = g->gap; gap < g->gap + g->count; gap++) {
        if (gap->to_s > start_s) {
            length_s += gap->to_s - (gap->from_s > start_s ? gap->from_s : start_s);
        }
    }
    return length_s;
}

struct bytes use_gaps_encode(const struct use_gaps *g, uint8_t out[USE_GAPS * USE_GAP_SIZE])
{
    for (size_t i = 0; i < g->count; i++) {
        put_u64(out + i * USE_GAP_SIZE, g->gap[i].from_s);
        put_u64(out + i * USE_GAP_SIZE + 8, g->gap[i].to_s);
    }
    return bytes_of(out, (size_t)g->count * USE_GAP_SIZE);
}

bool use_gaps_decode(struct bytes encoded, struct use_gaps *g)
{
    if (encoded.size % USE_GAP_SIZE != 0 || encoded.size / USE_GAP_SIZE > USE_GAPS) {
        return false;
    }
    for (size_t at = 0; at < encoded.size; at += USE_GAP_SIZE) {
        use_gaps_add(g, get_u64(encoded.data + at), get_u64(encoded.data + at + 8));
    }
    return true;
}
