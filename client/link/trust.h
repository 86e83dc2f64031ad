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
    struct tls_context *current; /* for new connections; NULL means the initial context */
    struct tls_context *next;    /* replaces `current` once no thread is dialing */
    struct buf certificate;      /* the newest one loaded, in DER */
    uint64_t swaps;              /* number of such replacements */
    uint64_t stamp;              /* change stamp of the files when last loaded */
    uint64_t overlap_ms;         /* clock_boot_ms when it learned that two CAs are valid, or 0 */
    bool other_ca;               /* a handshake met an unknown CA since the last hello */
    bool rotated;                /* the cluster has rotated its CA and login key */
};

/* Call before the files are first loaded. */
void client_trust_init(struct ringkeep_client *c);
void client_trust_drop(struct client_trust *t);
/* Reads the certificate file; needs no lock. ERR_IDENTITY if it is for another key. */
enum err client_trust_read_own(const struct ringkeep_client *c, struct buf *der) MUST_USE;
/* Reloads changed certificates. A different client key is refused, as logins are bound to it. */
enum err client_trust_reload(struct ringkeep_client *c);
/* Gives a new client the key and certificates of another, without reading a file. */
enum err client_trust_copy(struct ringkeep_client *c, const struct ringkeep_client *from) MUST_USE;
/* Returns the TLS context for a new connection. It stays valid while mux.dialing is set. */
struct tls_context *client_trust_context(struct ringkeep_client *c);
/* Returns when to renew a ticket that arrived at got_ms (clock_boot_ms). */
uint64_t client_trust_refresh_at(const struct client_trust *t, uint64_t got_ms);
/* Adds advice to a failed call's text if a handshake has failed on an unknown CA. The
 * last error alone may not show it, as it may come from a member that only refused to connect. */
void client_trust_advise(const struct client_trust *t);
/* Applies the CA rotation data in a hello reply. An error closes the connection. */
enum err client_trust_follow(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const struct Ringkeep__Reply *hello) MUST_USE;

#endif
