/* SPDX-License-Identifier: Apache-2.0 */
/* The owner that a record's value names, by which the search index finds it (proto/key/search.h).
 * Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_OWNER_H
#define RINGKEEP_PROTO_STORED_OWNER_H

#include "proto/stored/kind.h"

/* Whether records of this kind can have an owner: tokens, secret ids and KMIP states. */
bool stored_may_have_owner(enum stored_kind kind);
/* Returns the only owner in a record's value. It is empty if there are none or several, or if a
 * credential's JSON document does not begin with an `owner` that is free of escapes. */
struct bytes stored_owner_of(enum stored_kind kind, struct bytes value);
/* Returns the owner that a search template asks for with CKA_OWNER. A CKA_ID overrides it. */
struct bytes stored_owner_wanted(struct bytes list);

#endif
