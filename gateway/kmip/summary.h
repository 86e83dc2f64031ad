/* SPDX-License-Identifier: Apache-2.0 */
/* What the index keeps of an object: up to LIMIT_KMIP_SUMMARY bytes of its attributes, and a Bloom
 * filter of all their values. No I/O; any thread. */
#ifndef RINGKEEP_GATEWAY_KMIP_SUMMARY_H
#define RINGKEEP_GATEWAY_KMIP_SUMMARY_H

#include "gateway/kmip/object.h"

#define KMIP_BLOOM_WORDS 4u

struct kmip_bloom {
    uint64_t word[KMIP_BLOOM_WORDS];
};

struct kmip_query {
    struct kmip_bloom bloom; /* every matching object has these bits */
    uint64_t kinds;          /* a bit for each enum kmip_kind that the search reads */
    uint64_t complete;       /* those of them of which it needs every value */
};

struct kmip_summary;

/* Every query reads the Unique Identifier, the State, the owners and ATTR_PENDING. One for a
 * State also reads the dates of the life cycle, and whether there is a Revocation Reason. */
struct kmip_query kmip_query_of(struct bytes filters);
bool kmip_query_may_match(const struct kmip_query *q, const struct kmip_bloom *object);

/* Changes the object's State. The caller frees *out with free(). */
enum err kmip_summary_make(struct kmip_object *o,
                           struct kmip_bloom *bloom,
                           struct kmip_summary **out) MUST_USE;
/* Whether it has all attributes that the query reads. Otherwise the object must be loaded. */
bool kmip_summary_answers(const struct kmip_summary *s, const struct kmip_query *q);
/* Overwrites *out with the object as it is at that time, with only the query's attributes. */
enum err kmip_summary_expand(const struct kmip_summary *s,
                             const struct kmip_query *q,
                             uint64_t now_s,
                             struct kmip_object *out) MUST_USE;

#endif
