/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps clients from being answered from the past (docs/internals/replication.md 29 and 30). A
 * member that is not current sends them to another, one that is behind uses no keys, and each asks
 * a majority before it reports something as missing. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_CURRENT_H
#define RINGKEEP_APPLIANCE_REQUEST_CURRENT_H

#include "appliance/request/request.h"

/* Whether this member is current and able to use keys. */
bool current_serves(const struct appliance *a);
/* The epoch of the cluster map. It also rises when this member stops or resumes being current. */
uint64_t current_map_epoch(struct appliance *a);
/* Returns ERR_BEHIND if the request asks for a current member, and this one is not. A member that
 * is behind refuses even a client that would accept a stale answer. */
enum err current_check(struct request *r) MUST_USE;
/* Returns false if the request's view may answer as it is: it was confirmed, or this member
 * has given up on a majority. Otherwise this is a tail call, which fails the request or calls
 * `again` once new views have every write that was acknowledged before the request. */
bool current_confirms(struct request *r, request_cb again) MUST_USE;
/* Like current_confirms, for a request that is about to fail with e. If a newer state may avoid
 * that error, the request is dispatched again. */
bool current_confirms_error(struct request *r, enum err e) MUST_USE;

#endif
