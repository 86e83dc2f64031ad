/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions of a connection: opened when first needed, with the keyring's ticket where there is
 * one; the ticket is renewed at half its life. With the client's lock but for the last one. */
#ifndef RINGKEEP_CLIENT_LINK_SESSION_H
#define RINGKEEP_CLIENT_LINK_SESSION_H

#include "client/link/call.h"

/* Finds or opens the session of the request's keyring on the try's connection, with the ticket
 * of the present login. CLIENT_WAITS until it is there. */
enum err client_session_enter(struct client_call *call, struct client_try *t) MUST_USE;
/* The try waits no longer; a session that it was opening is the next one's. */
void client_session_leave(struct ringkeep_client *c, struct client_try *t);
/* After an answer: the member did not look at the request itself, and is asked once more. */
bool client_session_again(struct client_call *call, enum err *e);

/* Of the present login, 0 for none. */
uint64_t client_session_serial(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);

#endif
