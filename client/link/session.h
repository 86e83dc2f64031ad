/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a connection's sessions on demand, with the keyring's ticket if there is one, and renews
 * the ticket at half its lifetime. All functions but the last two require the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_SESSION_H
#define RINGKEEP_CLIENT_LINK_SESSION_H

#include "client/link/call.h"

/* Finds or opens a session for the request's keyring on the attempt's connection, with the current
 * login's ticket. Returns CLIENT_WAITS until the session is open. */
enum err client_session_enter(struct client_call *call, struct client_try *t) MUST_USE;
/* Abandons the attempt's pending request. A session that it was opening is kept for later calls. */
void client_session_leave(struct ringkeep_client *c, struct client_try *t);
/* Whether to resend to the same member, after a lost session or an outdated base index. */
bool client_session_again(struct client_call *call, enum err *e);
/* Ends the login that the call used, once no member has that role activated. */
void client_session_end_login(struct client_call *call);
/* Ends the keyring's logged-in sessions, after its ticket was forgotten. With `waits`, it closes
 * any connection that brings no confirmation within LIMIT_LOGOUT_MS. */
void client_session_logout(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           bool waits);

/* Keeps the session in a login's reply, if there is one. `serial` is that of the new login, or 0 if
 * the reply was rejected, which closes the session. */
void client_session_adopt(struct client_call *call,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t serial,
                          const struct Ringkeep__Reply *reply);
/* Returns the serial of the keyring's current login, or 0. */
uint64_t client_session_serial(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);

#endif
