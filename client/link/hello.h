/* SPDX-License-Identifier: Apache-2.0 */
/* The hello exchange that opens a connection. Its reply identifies the member and its cluster, and
 * carries the member map. */
#ifndef RINGKEEP_CLIENT_LINK_HELLO_H
#define RINGKEEP_CLIENT_LINK_HELLO_H

#include "client/link/state.h"

struct Ringkeep__Hello;
struct Ringkeep__Reply;

/* Initializes a hello that the member answers without waiting for an index or a read barrier. */
void client_hello_init(struct Ringkeep__Hello *hello);
/* Sends a hello as a liveness probe, without waiting for the reply. */
enum err client_hello_ping(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Queues the hello as the connection's first request, to be sent once it is open. */
enum err client_hello_put(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Whether this reply to a hello comes from a member that is refused for its release. */
bool client_hello_is_too_old(const struct Ringkeep__Reply *reply);
/* Processes the hello reply. Returns ERR_IDENTITY and sets conn->why for a wrong cluster. */
enum err client_hello_take(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;
/* Hands over the hello's reply if it has a page of slots that is as current as a request made at
 * since_ms would return. Otherwise returns NULL. Takes the client's lock. */
struct Ringkeep__Reply *client_hello_slots(struct ringkeep_client *c,
                                           struct client_conn *conn,
                                           uint64_t since_ms,
                                           struct message_arena **arena);
/* Sends another hello to get the newest map, without waiting for it. */
enum err client_hello_ask(struct ringkeep_client *c, struct client_conn *conn) MUST_USE;

#endif
