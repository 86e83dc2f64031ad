/* SPDX-License-Identifier: Apache-2.0 */
/* The client listener: TLS 1.3 on the client address, for registered clients. It opens once this
 * member has a server certificate from the cluster's CA (tls/server.crt), and uses a renewed one
 * for new connections. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_CLIENT_LISTENER_LISTENER_H
#define RINGKEEP_APPLIANCE_CLIENT_LISTENER_LISTENER_H

#include "appliance/task/appliance.h"
#include "appliance/listener/server.h"
#include "appliance/request/ahead.h"
#include "appliance/state/sessions.h"
#include "keyring/store/query.h"

/* One connected client. Owned by its connection. */
struct client {
    struct server_conn *conn;
    uint8_t spki_hash[X509_SPKI_HASH];
    char who[2 * X509_SPKI_HASH + 1]; /* for the security log, as the name */
    char name[LIMIT_NAME + 1];        /* "": not registered */
    uint8_t address[16];              /* server_peer_address */
    uint64_t share;      /* identifies this key for fair scheduling of the core and searches */
    struct ahead *ahead; /* owned by the listener, like `searches` */
    struct searches *searches; /* whose turn it is to search (searches.h) */
    uint32_t minor;            /* what its hello says that it takes (proto/frame.h); 0: none came */
    uint32_t ca_generation;    /* of its certificate, if that CA was the newest at the handshake */
    bool ca_retired;           /* that CA was retired by then: only a hello is answered */
    enum err standing;         /* ERR_OK: registered and not revoked when last looked */
    uint64_t checked_index;    /* of the view it was looked up in, +1; 0: never */
    struct store_view
        *view;      /* for its requests that came together (dispatch.h); NULL: none is open */
    uint64_t shown; /* what was visible before that was opened */
    struct {        /* what that view says of the keyring last used, to save repeated lookups */
        uint8_t keyring_id[ID_SIZE];
        bool assigned, has_uses;
        struct query_uses uses;
    } viewed;
    struct session_table sessions;
    uint64_t log_s; /* second that log_lines counts */
    unsigned log_lines;
    uint64_t log_unreported; /* suppressed log lines not yet reported */
};

struct client_listener;
enum err client_listener_open(struct appliance *a, struct client_listener **out) MUST_USE;
void client_listener_close(struct client_listener *d); /* NULL is fine */
/* Listens when tls/server.crt, server.key and ca.crt are there and loads them for
 * new connections. ERR_NOTFOUND: not there yet. */
enum err client_listener_reload(struct client_listener *d) MUST_USE;
bool client_listener_listening(const struct client_listener *d);
unsigned client_listener_connections(const struct client_listener *d);
/* Drops all connections: their requests are tried elsewhere. */
void client_listener_shake(struct client_listener *d);
/* Call when the store has advanced. Closes the connections of newly revoked clients. */
void client_listener_check(struct client_listener *d);
/* Once a second: security_report_unreported for each client. */
void client_listener_report_unreported(struct client_listener *d);
/* Sets up the client's fair scheduling share from c->spki_hash. */
void client_listener_share(struct client_listener *d, struct client *c);
/* The server below, for tests that adopt a descriptor. */
struct server *client_listener_server(struct client_listener *d);

/* Is the client registered and not revoked in this view? ERR_IDENTITY. Remembers
 * the answer for views of the same index. */
enum err client_check(struct client *c, const struct store_view *view) MUST_USE;

#endif
