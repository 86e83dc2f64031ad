/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cluster what `status` should watch. A cluster that is too old is told nothing. */
#ifndef RINGKEEP_CLIENT_NAMED_WATCH_H
#define RINGKEEP_CLIENT_NAMED_WATCH_H

#include "client/named/record.h"

/* Says that this client is a gateway. ERR_FULL if the cluster watches too many. */
enum err watch_gateway(const struct record_store *s) MUST_USE;
/* Says when the key is to be rotated, if ever. The next ringkeep_named_rotate_due makes up for a
 * failure, so this keeps the error text, and only returns false for one that would repeat. */
struct named_key;
bool watch_rotation(const struct record_store *s, const struct named_key *k);

#endif
