/* SPDX-License-Identifier: Apache-2.0 */
/* Conditional writes. Loop thread.
 *
 * `ObjectsCreate` and `ObjectDestroy` can carry a condition: an object id, and the handle that
 * this object must have, or 0 if it must be absent. Otherwise the outcome is CONFLICT. Handles
 * are never reused in a keyring.
 *
 * Creating the condition's own object replaces it under a new handle. The core must first allow
 * the old object's destruction. A replacement waits for strict leases as a destruction does, but
 * leaves no tombstone. `Unwrap` and `CreatePublic` requests take a condition too, but cannot
 * replace. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_CONDITION_H
#define RINGKEEP_APPLIANCE_REQUEST_CONDITION_H

#include "appliance/request/create.h"

struct Ringkeep__ObjectClaim;
struct Ringkeep__ObjectCondition;
struct Ringkeep__ObjectRow;
struct Ringkeep__Write;

/* Refuses a condition that this request cannot honor. */
enum err op_condition_check(const struct request *r, const struct Ringkeep__Write *w) MUST_USE;
/* Returns the request's condition, built in *out for its command, or NULL if it has none. */
struct Ringkeep__ObjectCondition *op_condition_of(const struct request *r,
                                                  struct Ringkeep__ObjectCondition *out);
/* The same for its claim (client/claim.h). */
struct Ringkeep__ObjectClaim *op_condition_claim(const struct request *r,
                                                 struct Ringkeep__ObjectClaim *out);
/* Returns the blob that an import replaces, for the audit log: empty if there is none, and one byte
 * if it is unknown. The result points into *row, which the caller frees. */
struct bytes op_condition_replaced(const struct request *r, struct Ringkeep__ObjectRow **row);
/* Calls op_create_propose. If the request replaces an object, the core must first agree that the
 * object may be destroyed. */
void op_condition_propose(struct request *r);

#endif
