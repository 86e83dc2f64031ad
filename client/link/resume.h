/* SPDX-License-Identifier: Apache-2.0 */
/* TLS session resumption for the shared connections. Both functions require the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_RESUME_H
#define RINGKEEP_CLIENT_LINK_RESUME_H

#include "client/link/state.h"

/* Keeps the session of a connection that has become ready. */
void client_resume_keep(struct ringkeep_client *c, struct client_conn *conn);
/* Offers the kept session on a new connection, if its address and trust are unchanged. */
void client_resume_offer(struct ringkeep_client *c, struct client_conn *conn);

#endif
