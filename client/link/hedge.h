/* SPDX-License-Identifier: Apache-2.0 */
/* Attempts and hedged requests. If a member is slow to answer a repeatable request, a second member
 * is tried, and the first good reply wins. At most two attempts run at once, and the client's
 * budget limits the rate (docs/internals/load-balancing.md 3).
 *
 * Call these functions repeatedly while they return CLIENT_WAITS. All require the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_HEDGE_H
#define RINGKEEP_CLIENT_LINK_HEDGE_H

#include "client/link/call.h"

enum err client_try_connect(struct client_call *call, struct client_try *t) MUST_USE;
/* Sends the message on the first call, and returns the reply's error once it arrives. */
enum err client_try_ask(struct client_call *call,
                        struct client_try *t,
                        unsigned type,
                        const void *message) MUST_USE;
/* Returns CLIENT_WAITS until ERR_TIMEOUT. The timeout is shorter if another member could serve. */
enum err client_try_await(struct client_call *call, struct client_try *t) MUST_USE;
void client_try_end(struct client_call *call, struct client_try *t);

/* Advances the request at both members. If the second wins, it becomes the first. */
enum err client_hedge_step(struct client_call *call) MUST_USE;
/* Resets hedging before a new request to the first member. */
void client_hedge_clear(struct client_call *call);

/* For client/link/combine.c. */
void client_try_set_followers(struct client_call *call, unsigned count);
/* Replaces the call's queued frame after its message has changed. */
void client_hedge_replace(struct client_call *call);
/* Starts a call's first attempt on another's connection, or else leaves that to its owner. */
void client_hedge_send_beside(struct client_call *call, const struct client_try *other);

#endif
