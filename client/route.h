/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a keyring's cluster when the configuration lists several. */
#ifndef RINGKEEP_CLIENT_ROUTE_H
#define RINGKEEP_CLIENT_ROUTE_H

#include "client/link/virtual.h"

/* Returns the client for the keyring's cluster, or for the first cluster if none has reported the
 * keyring. Every public function that takes a keyring calls this first. May query the clusters. */
struct ringkeep_client *client_route(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);

enum client_listing {
    LISTING_CURRENT, /* waits for the cluster */
    LISTING_PROMPT,  /* waits only briefly if slots are known or saved, and lists saved ones in an
                        outage */
    LISTING_SHARED   /* the same, but waits long only once and never fails: the caller has other
                        tokens too */
};
/* ringkeep_slots, with a choice of what happens in an outage. */
int client_list_slots(struct ringkeep_client *c,
                      enum client_listing how,
                      struct ringkeep_slot *out,
                      size_t capacity,
                      size_t *count);
/* Whether such a listing has just failed to reach the slot's cluster, or for a group all clusters.
 */
bool client_slot_is_quiet(struct ringkeep_client *c, uint64_t slot);
/* Whether the slot is known only from a saved list. */
bool client_slot_is_unconfirmed(struct ringkeep_client *c, uint64_t slot);
/* Replaces saved slots with current ones, now that this cluster has answered. A client whose
 * connections take too long for a prompt listing would otherwise never see a new keyring. */
void client_confirm_slots(struct ringkeep_client *c);
/* The role of CKU_USER, and of a command without --role: the configured one, or else the KRCO. */
unsigned client_user_role(const struct ringkeep_client *c);

#endif
