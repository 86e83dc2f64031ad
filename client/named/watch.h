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
/* Adds the names of the keys that may be due, or whose settings are unreadable. It reads only the
 * records that were written since the last call of any client, and tells their schedules. Without
 * cluster version 11, it reads all. After a failure, the names may be incomplete. */
enum err watch_find_due(const struct record_store *s, struct record_names *due) MUST_USE;

#endif
