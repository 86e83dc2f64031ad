/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cluster what `status` should watch. A cluster that is too old is told nothing. */
#ifndef RINGKEEP_CLIENT_NAMED_WATCH_H
#define RINGKEEP_CLIENT_NAMED_WATCH_H

#include "client/named/record.h"

/* Says that this client is a gateway. ERR_FULL if the cluster watches too many. */
enum err watch_gateway(const struct record_store *s) MUST_USE;
/* Says when the key is to be rotated, if ever. The next ringkeep_named_rotate_due makes up for a
 * failure, so this keeps the error text. */
struct named_key;
void watch_rotation(const struct record_store *s, const struct named_key *k);
/* The same for many keys, with requests only for those whose schedule the cluster does not know.
 * `due` is in the order of the names, and has each key's time in place of its revision. */
void watch_rotations(const struct record_store *s, struct record_names *due);

#endif
