/* SPDX-License-Identifier: Apache-2.0 */
/* The attributes of the search index, as the core, the daemon and the client agree on them.
 *
 * The store holds a tag for each: a keyed hash that only a core can compute
 * (docs/internals/formats.md 2). An empty or absent value has no tag, written as zeros.
 *
 * A named key's record has no CKA_ID. In place of that tag, it has the object id of version 1,
 * unless a release up to 0.6.0 has indexed it. */
#ifndef RINGKEEP_PROTO_KEY_SEARCH_H
#define RINGKEEP_PROTO_KEY_SEARCH_H

#include "base/bytes.h"

/* The indexed attributes, in the order in which the log and the store hold an object's tags. */
enum search_attribute { SEARCH_CLASS, SEARCH_LABEL, SEARCH_ID, SEARCH_ATTRIBUTES };

#define SEARCH_TAG 16u
#define SEARCH_TAGS ((size_t)SEARCH_ATTRIBUTES * SEARCH_TAG) /* bytes for one object */
#define SEARCH_KEYS 12u        /* maximum sealing keys per keyring; each has its own tags */
#define SEARCH_TAGS_SECTION 7u /* the reply section with the tags of new blobs */
#define SEARCH_CLAIM_IDS 64u   /* known objects in a claim (client/claim.h) */

static inline bool search_claim_is_valid(uint32_t attribute, size_t known_size)
{
    return (attribute == SEARCH_LABEL || attribute == SEARCH_ID) && known_size % ID_SIZE == 0 &&
           known_size / ID_SIZE <= SEARCH_CLAIM_IDS;
}

/* Returns the CKA_ type of an enum search_attribute. */
uint32_t search_type(unsigned attribute);
/* Returns an indexed attribute's value from an attribute list, or no bytes if it is absent. */
struct bytes search_value(struct bytes list, unsigned attribute);
/* Copies the attributes that the index can look up from a template to out. There may be none. */
enum err search_template(struct bytes list, struct buf *out) MUST_USE;
/* Whether the template has a label or an id, so that few objects are likely to match. */
bool search_names_a_key(struct bytes list);

#endif
