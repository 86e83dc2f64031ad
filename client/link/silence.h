/* SPDX-License-Identifier: Apache-2.0 */
/* Detects a member that is silent although TCP works, as behind a load balancer or when its process
 * is stopped (docs/internals/load-balancing.md 3). */
#ifndef RINGKEEP_CLIENT_LINK_SILENCE_H
#define RINGKEEP_CLIENT_LINK_SILENCE_H

#include "client/link/state.h"

/* Pings or closes connections on which calls wait. Returns a member that needs another connection,
 * or CLIENT_NO_MEMBER. Call with the lock, after all input was processed. */
unsigned client_silence_check(struct ringkeep_client *c);

#endif
