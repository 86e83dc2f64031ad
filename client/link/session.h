/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a connection's sessions on demand, with the keyring's ticket if there is one, and renews
 * the ticket at half its lifetime. All functions but the last require the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_SESSION_H
#define RINGKEEP_CLIENT_LINK_SESSION_H

#include "client/link/call.h"

/* Finds or opens the session of the request's keyring on the try's connection, with the ticket
 * of the present login. CLIENT_WAITS until it is there. */
enum err client_session_enter(struct client_call *call, struct client_try *t) MUST_USE;
/* Stops waiting. A session that this attempt was opening passes to the next one. */
void client_session_leave(struct ringkeep_client *c, struct client_try *t);
/* After an answer: the member did not look at the request itself, and is asked once more. */
bool client_session_again(struct client_call *call, enum err *e);
/* No member has the activation of the call's role: ends the login that it used. */
void client_session_end_login(struct client_call *call);

/* Of the present login, 0 for none. */
uint64_t client_session_serial(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);

#endif
