/* SPDX-License-Identifier: Apache-2.0 */
/* Runs several chains of requests in one thread. Within a chain, each request follows the reply to
 * the one before; different chains are in flight together. */
#ifndef RINGKEEP_CLIENT_CHAINS_H
#define RINGKEEP_CLIENT_CHAINS_H

#include "client/link/call.h"

/* Consumes the chain's last reply (NULL at the start) and fills in its next request, or leaves that
 * zero to end the chain. Called without the client's lock. */
typedef enum err (*client_chain_cb)(void *arg,
                                    unsigned chain,
                                    const struct Ringkeep__Reply *reply,
                                    struct client_request *next);

/* Blocks until all chains have ended. The first error cancels the others. */
enum err client_chains_run(struct ringkeep_client *c,
                           unsigned count,
                           client_chain_cb cb,
                           void *arg) MUST_USE;

#endif
