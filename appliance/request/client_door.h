/* SPDX-License-Identifier: Apache-2.0 */
/* The client door: TLS 1.3 on the client address for registered clients. It opens
 * once this member has a server certificate (tls/server.crt, by the cluster's CA)
 * and takes a renewed one for new connections. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_CLIENT_DOOR_H
#define RINGKEEP_APPLIANCE_REQUEST_CLIENT_DOOR_H

#include "appliance/task/appliance.h"
#include "appliance/door/server.h"
#include "appliance/request/ahead.h"
#include "appliance/state/sessions.h"

/* One connected client. Owned by its connection. */
struct client {
    struct server_conn *conn;
    uint8_t spki_hash[X509_SPKI_HASH];
    char who[2 * X509_SPKI_HASH + 1]; /* for the security log, as the name */
    char name[LIMIT_NAME + 1];        /* "": not registered */
    uint8_t address[16];              /* server_peer_address */
    uint64_t share;                   /* of the core and of searches: of this key, on all its connections */
    struct ahead *ahead;              /* the door's, which lives longer, as the next */
    struct searches *searches;        /* whose turn it is to search (searches.h) */
    uint32_t minor;                   /* what its hello says that it takes (proto/frame.h); 0: none came */
    enum err standing;                /* ERR_OK: registered and not revoked when last looked */
    uint64_t checked_index;           /* of the view it was looked up in, +1; 0: never */
    struct store_view *view;          /* for its requests that came together (dispatch.h); NULL: none is open */
    uint64_t shown;                   /* what was visible before that was opened */
    struct session_table sessions;
    uint64_t log_s;                   /* second that log_lines counts */
    unsigned log_lines;
    uint64_t log_unsaid; /* lines that were left out, and none has said so */
};

struct client_door;
enum err client_door_open(struct appliance *a, struct client_door **out) MUST_USE;
void client_door_close(struct client_door *d); /* NULL is fine */
/* Listens when tls/server.crt, server.key and ca.crt are there and loads them for
 * new connections. ERR_NOTFOUND: not there yet. */
enum err client_door_reload(struct client_door *d) MUST_USE;
bool client_door_listening(const struct client_door *d);
unsigned client_door_connections(const struct client_door *d);
/* Drops all connections: their requests are tried elsewhere. */
void client_door_shake(struct client_door *d);
/* The store shows more: the connections of clients that were revoked since close. */
void client_door_look(struct client_door *d);
/* Once a second: security_tell_unsaid for each client. */
void client_door_tell_unsaid(struct client_door *d);
/* What a client has its part of, by the key in c->spki_hash. */
void client_door_share(struct client_door *d, struct client *c);
/* The server below, for tests that adopt a descriptor. */
struct server *client_door_server(struct client_door *d);

/* Is the client registered and not revoked in this view? ERR_IDENTITY. Remembers
 * the answer for views of the same index. */
enum err client_check(struct client *c, const struct store_view *view) MUST_USE;

#endif
