/* SPDX-License-Identifier: Apache-2.0 */
/* What a call does at one member, and at a second one beside it where the first is long in
 * answering: the first good answer counts. For what may be asked twice. At most two tries are
 * under way, and the client's budget bounds how often (docs/internals/load-balancing.md 3).
 *
 * These functions are called again and again: CLIENT_WAITS says that something is still
 * awaited. All of it wants the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_HEDGE_H
#define RINGKEEP_CLIENT_LINK_HEDGE_H

#include "client/link/call.h"

enum err client_try_connect(struct client_call *call, struct client_try *t) MUST_USE;
/* Sends, once, and gives the reply's error. */
enum err client_try_ask(struct client_call *call,
                        struct client_try *t,
                        unsigned type,
                        const void *message) MUST_USE;
/* ERR_TIMEOUT: it has waited long enough; less long while another member could serve. */
enum err client_try_await(struct client_call *call, struct client_try *t) MUST_USE;
void client_try_end(struct client_call *call, struct client_try *t);

/* The call's request at its first member, or at the second, which is the first from then on. */
enum err client_hedge_step(struct client_call *call) MUST_USE;
/* The first member is asked anew. */
void client_hedge_clear(struct client_call *call);

#endif
