/* SPDX-License-Identifier: Apache-2.0 */
/* Reuses a listing for an application that lists a token and then logs in again for each object,
 * as GnuTLS does. The cluster checks every login. The searches that follow it at once are answered
 * from the listing, if its reply shows that nothing has changed. Strict keyrings,
 * HA groups and STC always ask. */
#ifndef RINGKEEP_CLIENT_PKCS11_OBJECT_REUSE_H
#define RINGKEEP_CLIENT_PKCS11_OBJECT_REUSE_H

#include "client/login.h"
#include "client/pkcs11/p11.h"

#define P11_REUSE_MS 10u /* a search this soon after a reply may be answered locally */

/* Without the lock: asks the cluster, and returns true if the keyring is not strict. */
bool p11_reuse_allowed(const struct p11_slot *slot);
/* Without the lock: these work like ringkeep_login and ringkeep_look_up. */
int p11_reuse_login(struct p11_slot *slot, const struct client_credentials *with);
int p11_reuse_look_up(struct p11_slot *slot,
                      const struct ringkeep_filter *filter,
                      struct client_catalogue **found);

/* The other functions require the lock. */
/* Returns the log index at which a reply has just confirmed the listing, or 0. */
uint64_t p11_reuse_index(const struct p11_slot *slot);
/* Works like p11_slot_logout, but keeps the login's listing. It does not wait for the members if
 * the listing was just confirmed, because the next login is then about to follow. */
void p11_reuse_logout(struct p11_slot *slot);
void p11_reuse_drop(struct p11_slot *slot);

#endif
