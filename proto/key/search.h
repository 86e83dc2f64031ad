/* SPDX-License-Identifier: Apache-2.0 */
/* The attributes of the search index, as the core, the daemon and the client agree on them.
 *
 * The store holds a tag for each: a keyed hash that only a core can compute
 * (docs/internals/formats.md 2). An empty or absent value has no tag, written as zeros. */
#ifndef RINGKEEP_PROTO_KEY_SEARCH_H
#define RINGKEEP_PROTO_KEY_SEARCH_H

#include "base/bytes.h"

/* The order is that of an object's tags in the log and the store. */
enum search_attribute { SEARCH_CLASS, SEARCH_LABEL, SEARCH_ID, SEARCH_ATTRIBUTES };

#define SEARCH_TAG 16u
#define SEARCH_TAGS ((size_t)SEARCH_ATTRIBUTES * SEARCH_TAG) /* bytes for one object */
#define SEARCH_KEYS 12u        /* most sealing keys of a keyring, each with tags of its own */
#define SEARCH_TAGS_SECTION 7u /* of a core's reply that holds new blobs */

/* The CKA_ number. */
uint32_t search_type(unsigned attribute);
/* Its value in an attribute list; empty if absent. */
struct bytes search_value(struct bytes list, unsigned attribute);
/* Puts into `out` the part of a template that the index can answer; possibly nothing. */
enum err search_template(struct bytes list, struct buf *out) MUST_USE;
/* Has the template a label or an id, so that few objects are likely to match? */
bool search_names_a_key(struct bytes list);

#endif
