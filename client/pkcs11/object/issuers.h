/* SPDX-License-Identifier: Apache-2.0 */
/* Searches for a certificate by its subject, which Java repeats for each link of each chain.
 * Subjects have no index, so the first search fetches all certificates. Later ones only ask whether
 * the keyring has changed. Unless it is strict, one answer serves for P11_REUSE_MS, but not for a
 * search that finds nothing. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_ISSUERS_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_ISSUERS_H

#include "client/pkcs11/p11.h"

/* Without the lock: works like p11_objects_lookup, for the filter that selects all certificates. */
CK_RV p11_issuers_look_up(struct p11_session *s,
                          const struct ringkeep_filter *filter,
                          struct client_catalogue **found);
/* With the lock: makes the next search fetch the certificates again. */
void p11_issuers_drop(struct p11_slot *slot);

#endif
