/* SPDX-License-Identifier: Apache-2.0 */
/* The client's end of a Secure Trusted Channel (STC). Each session of a login has its own channel,
 * so every attempt, including a hedged one, is sealed separately for its target core. All functions
 * require the client's lock. */
#ifndef RINGKEEP_CLIENT_STC_CHANNEL_H
#define RINGKEEP_CLIENT_STC_CHANNEL_H

#include "client/link/call.h"

/* Creates t->channel and its handshake message. *hello points into the channel. */
enum err client_stc_hello(struct ringkeep_client *c,
                          const struct client_login *login,
                          struct client_try *t,
                          ProtobufCBinaryData *hello) MUST_USE;
/* Completes t->channel with the reply to OPEN. */
enum err client_stc_accept(struct ringkeep_client *c, struct client_try *t) MUST_USE;
/* Take and drop a reference. A session holds one, as does each of its attempts. NULL is allowed. */
struct client_channel *client_stc_share(struct client_channel *channel);
void client_stc_release(struct client_channel **channel);
/* Like client_try_ask, but sends the call's request through STC. Never falls back to plaintext. */
enum err client_stc_ask(struct client_call *call, struct client_try *t) MUST_USE;

#endif
