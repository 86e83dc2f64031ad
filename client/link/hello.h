/* SPDX-License-Identifier: Apache-2.0 */
/* The hello exchange that opens a connection. Its reply identifies the member and its cluster, and
 * carries the member map. */
#ifndef RINGKEEP_CLIENT_LINK_HELLO_H
#define RINGKEEP_CLIENT_LINK_HELLO_H

#include "client/link/state.h"

/* Makes it the connection's first request, sent when it is open. */
enum err client_hello_put(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* The answer to that. ERR_IDENTITY: another cluster; conn->why says so. */
enum err client_hello_take(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Once more, for the newest map; nobody waits for it. */
enum err client_hello_ask(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;

#endif
