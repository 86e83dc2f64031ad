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
    char who[2 * X509_SPKI_HASH + 1]; /* spki_hash in hex, for the security log */
    char name[LIMIT_NAME + 1];        /* empty if the client is not registered */
    uint8_t address[16];              /* from server_peer_address */
    uint64_t share;      /* identifies this key for fair scheduling of the core and searches */
    struct ahead *ahead; /* owned by the listener, like the next two */
    struct searches *searches; /* the scheduler for searches (searches.h) */
    struct refused_clients *refused;
    bool is_older;           /* its hello came from an earlier release */
    bool too_old;            /* its hello was refused, and the connection is ending */
    uint32_t ca_generation;  /* its CA's generation if current at the handshake, else 0 */
    bool ca_retired;         /* its CA is retired, so it may send only a hello */
    enum err standing;       /* cached result of client_check */
    uint64_t checked_index;  /* 1 + the log index of that check; 0 if never checked */
    struct store_view *view; /* shared by requests that arrived together, or NULL */
    uint64_t shown;          /* the visible log index just before `view` was opened */
    struct {                 /* cached lookups in `view` for the keyring last used */
        uint8_t keyring_id[ID_SIZE];
        bool assigned, has_uses;
        struct query_uses uses;
    } viewed;
    struct { /* the last keyring records in which the core found no trusted key, and no unbound one
              */
        uint8_t keyring_id[ID_SIZE];
        uint64_t version;
    } no_trust, all_bound;
    struct session_table sessions;
    uint64_t heard_ms;       /* when its last frame arrived, on the monotonic clock */
    uint64_t login_again_ms; /* a login before this boot clock time closely follows the last */
    uint64_t log_s;          /* the second to which log_lines applies */
    unsigned log_lines;
    uint64_t log_narrowing;  /* the last narrowing of a template that was logged */
    uint64_t log_unreported; /* suppressed log lines not yet reported */
};

/* Returns ERR_IDENTITY unless the client is registered and not revoked in this view. The result is
 * cached for views with the same log index. */
enum err client_check(struct client *c, const struct store_view *view) MUST_USE;
/* Gives a registered client's connection a slot, and reports any limit that it meets. After
 * ERR_BUSY, *why names that limit. */
enum err client_admit(struct appliance *a, struct client *c, const char **why) MUST_USE;

#endif
