/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a client connection. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_CLIENT_H
#define RINGKEEP_APPLIANCE_REQUEST_CLIENT_H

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

/* Is the client registered and not revoked in this view? ERR_IDENTITY. Remembers
 * the answer for views of the same index. */
enum err client_check(struct client *c, const struct store_view *view) MUST_USE;

#endif
