/* SPDX-License-Identifier: Apache-2.0 */
/* Erases the remains of a refused creation, which would be listed among the deleted keys. */
#ifndef RINGKEEP_CLIENT_NAMED_DISCARD_H
#define RINGKEEP_CLIENT_NAMED_DISCARD_H

#include "client/named/record.h"

/* Purges what the caller has created by single writes and destroyed again, also in an HA group.
 * Each of `ids` is a random object id, or the instance of a named key. */
enum err named_discard(const struct record_store *s, struct bytes ids) MUST_USE;

#endif
