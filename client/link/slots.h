/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes a cluster's slots, and saves them in login.state.slots for a start during an outage. No
 * function needs the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_SLOTS_H
#define RINGKEEP_CLIENT_LINK_SLOTS_H

#include "client/link/state.h"

/* Appends the reply's slots to a list with space for LIMIT_ASSIGNMENTS_PER_CLIENT. */
enum err client_slots_take(const struct ringkeep_client *c,
                           const struct Ringkeep__Reply *reply,
                           struct client_slots *list) MUST_USE;
/* Does the same with the saved slots. Fails if they are another cluster's or another key's. */
enum err client_slots_load(const struct ringkeep_client *c, struct client_slots *list) MUST_USE;
/* Saves the list unless the file already has it. An unwritable directory is not an error. */
void client_slots_save(const struct ringkeep_client *c, const struct client_slots *list);
/* The same without an open client. `state` is the path of its login.state. */
enum err client_slots_write(const char *state,
                            const uint8_t cluster_id[ID_SIZE],
                            const uint8_t spki_hash[X509_SPKI_HASH],
                            const struct client_slots *list) MUST_USE;

#endif
