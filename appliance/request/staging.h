/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the commands of a transaction's requests instead of proposing them.
 *
 * An object is guarded before the core sees it, so the commit fails if the core's decision has
 * become outdated. Conditions and claims become guards too. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_STAGING_H
#define RINGKEEP_APPLIANCE_REQUEST_STAGING_H

#include "appliance/request/request.h"
#include "appliance/state/transactions.h"

struct Ringkeep__Write;

/* Returns an empty transaction for the request's client and session, without a connection. */
struct open_transaction staging_blank(const struct request *r);
/* Finds the transaction r->transaction, or returns ERR_CANCELLED. */
enum err staging_find(const struct request *r, struct open_transaction **out) MUST_USE;
/* Runs before the handler. Guards the request's object, and checks its condition. Both are
 * optional. */
enum err staging_admit(struct request *r,
                       struct bytes object_id,
                       const struct Ringkeep__Write *w) MUST_USE;
/* Adds the command as a step. ERR_TOO_LARGE if the transaction would exceed one command. */
enum err staging_add(struct request *r, unsigned field, const void *op_message) MUST_USE;
/* Guards an object as it is in the view, unless it is guarded already. *out lasts until the next
 * call. */
enum err staging_guard(struct open_transaction *t,
                       const struct store_view *v,
                       struct bytes id,
                       struct staged_object **out) MUST_USE;
/* Adds a TagGuard for one of an object's search tags. */
enum err staging_claim(struct open_transaction *t,
                       struct bytes tags,
                       unsigned attribute,
                       struct bytes known) MUST_USE;
/* Guards an object in r->view, and sets *blob if it is staged. ERR_NOTFOUND if it is then absent.
 */
enum err staging_read(const struct request *r, struct bytes id, struct bytes *blob) MUST_USE;
/* Whether the transaction has written the object. */
bool staging_has(const struct request *r, const uint8_t id[ID_SIZE]);

#endif
