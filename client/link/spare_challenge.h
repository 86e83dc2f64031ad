/* SPDX-License-Identifier: Apache-2.0 */
/* Saves a round trip for an application that logs in again and again: each login also requests the
 * challenge for the next one. The caller verifies a spare challenge like any other.
 *
 * Call these functions without the client's lock, from a call's attempt. */
#ifndef RINGKEEP_CLIENT_LINK_SPARE_CHALLENGE_H
#define RINGKEEP_CLIENT_LINK_SPARE_CHALLENGE_H

#include "client/link/call.h"

/* Counts a login on the attempt's connection. Returns true if it is one of a quick series. */
bool client_spare_challenge_is_due(struct client_call *call);
/* Queues the request, which travels with the attempt's next one. `probe` is the private key that
 * belongs to it, and is exchanged for one that the caller must drop. */
void client_spare_challenge_ask(struct client_call *call,
                                const void *message,
                                struct secret *probe);
/* Returns the reply and its `probe`, once. Returns NULL if none has arrived, or it is too old. */
struct Ringkeep__Reply *client_spare_challenge_take(struct client_call *call,
                                                    struct message_arena **arena,
                                                    struct secret *probe);

#endif
