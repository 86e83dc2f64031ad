/* SPDX-License-Identifier: Apache-2.0 */
/* Follows a rotation of the cluster's CA: replaces ca.crt and the client's certificate, and loads
 * them again when any process has replaced them. Requires the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_TRUST_H
#define RINGKEEP_CLIENT_LINK_TRUST_H

#include "base/crypt/tls.h"

struct client_conn;
struct ringkeep_client;
struct Ringkeep__Reply;

struct client_trust {
    struct tls_context *current; /* for new connections; NULL: still that of the start */
    struct tls_context *next;    /* takes its place once no thread is dialing */
    uint64_t swaps;              /* how often that happened */
    uint64_t stamp;              /* of the files, when they were last loaded */
    bool other_ca;               /* a member has shown one since the last hello */
    bool rotated;                /* the cluster has rotated its CA and login key */
    bool overlap;                /* as last heard */
};

/* Call before the files are first loaded. */
void client_trust_init(struct ringkeep_client *c);
void client_trust_drop(struct client_trust *t);
/* Borrowed, and valid for as long as mux.dialing is set. */
struct tls_context *client_trust_context(struct ringkeep_client *c);
/* Notes why a handshake failed, and later adds the remedy to a failed call's text. The last member
 * that was tried may be the stolen one, which only refuses the connection. */
void client_trust_note(struct client_trust *t, const char *why);
void client_trust_advise(const struct client_trust *t);
/* Takes the news of a hello's reply. An error ends the connection. */
enum err client_trust_follow(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const struct Ringkeep__Reply *hello) MUST_USE;

#endif
