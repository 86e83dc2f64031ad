/* SPDX-License-Identifier: Apache-2.0 */
/* The client listener: TLS 1.3 on the client address, for registered clients. It opens once this
 * member has a server certificate from the cluster's CA (tls/server.crt), and uses a renewed one
 * for new connections. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_CLIENT_LISTENER_LISTENER_H
#define RINGKEEP_APPLIANCE_CLIENT_LISTENER_LISTENER_H

#include "appliance/request/client.h"

struct client_listener;
enum err client_listener_open(struct appliance *a, struct client_listener **out) MUST_USE;
void client_listener_close(struct client_listener *d); /* NULL is fine */
/* Loads the TLS key and certificates for new connections, and starts listening if necessary.
 * Returns ERR_NOTFOUND if tls/server.key, server.crt or ca.crt does not exist yet. */
enum err client_listener_reload(struct client_listener *d) MUST_USE;
bool client_listener_listening(const struct client_listener *d);
unsigned client_listener_connections(const struct client_listener *d);
const struct refused_clients *client_listener_refused(const struct client_listener *d);
/* Calls `each` for every connection of a registered client. */
void client_listener_each(const struct client_listener *d,
                          void (*each)(void *arg, const struct client *c),
                          void *arg);
/* Drops all connections, so that clients reconnect or retry at other members. */
void client_listener_drop_all(struct client_listener *d);
/* Call when the store has advanced. Closes the connections of newly revoked clients. */
void client_listener_check(struct client_listener *d);
/* Logs how many of each client's log entries were suppressed. Call once a second. Also ends idle
 * transactions. */
void client_listener_maintain(struct client_listener *d);
/* Sets up the client's fair scheduling share from c->spki_hash, and lends it the state that all
 * connections share. */
void client_listener_share(struct client_listener *d, struct client *c);

#endif
