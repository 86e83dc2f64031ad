/* SPDX-License-Identifier: Apache-2.0 */
/* The stored certificates in the replies of `app show` and `app list`. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_EXPIRY_H
#define RINGKEEP_APPLIANCE_ADMIN_EXPIRY_H

#include "appliance/command/request.h"

/* Waits briefly for the certificates to be read, then calls next. Uses r->state. */
void admin_expiry_prepare(struct admin_request *r, admin_cb next);
/* Adds to the open row the keyring's certificate that expires first, preferably not a CA's. Call
 * it in the order of the ids. */
void admin_expiry_put(struct admin_request *r, const uint8_t keyring_id[ID_SIZE]);
/* Whether the reply has no space for another certificate. If so, it now says `more`. */
bool admin_expiry_is_full(struct admin_request *r);
/* Replies with the KMIP applications, whose certificates are public. Follows admin_expiry_prepare.
 */
void admin_expiry_list_kmip(struct admin_request *r);

#endif
