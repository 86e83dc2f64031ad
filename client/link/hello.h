/* SPDX-License-Identifier: Apache-2.0 */
/* The hello exchange that opens a connection. Its reply identifies the member and its cluster, and
 * carries the member map. */
#ifndef RINGKEEP_CLIENT_LINK_HELLO_H
#define RINGKEEP_CLIENT_LINK_HELLO_H

#include "client/link/state.h"

#define CLIENT_MINOR_OF_TRUST 5u /* the member knows Hello.trust and Hello.ping */

struct Ringkeep__Hello;

/* A hello that waits for no index and no barrier. */
void client_hello_init(struct Ringkeep__Hello *hello);
/* Requests any reply, as a sign of life. */
enum err client_hello_ping(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Queues the hello as the connection's first request, to be sent once it is open. */
enum err client_hello_put(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Processes the reply. ERR_IDENTITY: it is another cluster, as conn->why explains. */
enum err client_hello_take(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Sends another hello to get the newest map, without waiting for it. */
enum err client_hello_ask(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;

#endif
