/* SPDX-License-Identifier: Apache-2.0 */
/* The state that a keyring remembers for keys that it has lost (proto/stored/use_tombstone.h).
 * Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_ARRIVAL_H
#define RINGKEEP_APPLIANCE_OBJECT_ARRIVAL_H

#include "appliance/request/request.h"
#include "proto/key/restriction.h"

/* The flags that the session's keyring remembers for this object, or 0. */
uint32_t arrival_last_use(const struct request *r,
                          const struct store_view *v,
                          const uint8_t id[ID_SIZE]);

/* A client before 1.0.0 names no minimum states. Outside a transaction the member names them
 * instead, unless a Secure Trusted Channel keeps it from changing the request. */
struct restriction arrival_min_for_older(const struct request *r, const uint8_t id[ID_SIZE]);
/* Takes over a DOMAIN_RECEIVE of an archive, and adds those states to its choices. Returns false,
 * having done nothing, if there are none to add. */
bool arrival_unpack_for_older(struct request *r, const struct core_request *q) MUST_USE;

#endif
