/* SPDX-License-Identifier: Apache-2.0 */
/* The client's end of a Secure Trusted Channel. Each session of a login has its own, so every
 * attempt, also a hedged one, is sealed anew for the core that it goes to. All functions require
 * the client's lock. */
#ifndef RINGKEEP_CLIENT_STC_CHANNEL_H
#define RINGKEEP_CLIENT_STC_CHANNEL_H

#include "client/link/call.h"

/* Begins t->channel. *hello lives as long as it does. */
enum err client_stc_hello(struct ringkeep_client *c,
                          const struct client_login *login,
                          struct client_try *t,
                          ProtobufCBinaryData *hello) MUST_USE;
/* Completes t->channel with the reply to OPEN. */
enum err client_stc_accept(struct ringkeep_client *c, struct client_try *t) MUST_USE;
/* A session and each attempt in it hold a reference. Both accept NULL. */
struct client_channel *client_stc_share(struct client_channel *channel);
void client_stc_release(struct client_channel **channel);
/* client_try_ask for the call's request. It never falls back to plaintext. */
enum err client_stc_ask(struct client_call *call, struct client_try *t) MUST_USE;

#endif
