/* SPDX-License-Identifier: Apache-2.0 */
/* A server for framed messages on a stream, used by the client listener (TCP with TLS) and the
 * admin listener (a local socket). A frame's length is checked before memory is allocated. An
 * unauthenticated connection may send frames of up to LIMIT_FRAME_UNAUTHENTICATED, and must
 * authenticate within LIMIT_HANDSHAKE_MS. After that, a frame in either direction must complete
 * within LIMIT_FRAME_MS. The replies of one loop iteration are sent in one write. Loop thread.
 *
 * No client can exhaust the connection slots (docs/internals/load-balancing.md 7). Unauthenticated
 * connections have a separate pool, in which the newest evicts the oldest, and each key gets a
 * limited share of the remaining slots. With `may_close`, an idle connection makes room for a new
 * one.
 *
 * A connection is freed once it is closed and no longer held. Each request in progress holds its
 * connection; replies after the close are dropped. */
#ifndef RINGKEEP_APPLIANCE_LISTENER_SERVER_H
#define RINGKEEP_APPLIANCE_LISTENER_SERVER_H

#include <uv.h>

#include "base/clock.h"
#include "base/crypt/tls.h"
#include "proto/frame.h"

struct server;
struct server_conn;

struct server_handlers {
    /* Called after the TLS handshake, or after a local peer's uid is accepted. Call
     * server_authenticate here or later. Returning an error closes the connection. */
    enum err (*on_ready)(void *arg, struct server_conn *c);
    void (*on_frame)(void *arg, struct server_conn *c, const struct frame *frame);
    void (*on_close)(void *arg, struct server_conn *c); /* only after on_ready */
    void (*on_free)(void *arg, struct server_conn *c);  /* after the last release */
    void (*on_end)(void *arg);                          /* the last callback of all */
    void *arg;
};
struct server_options {
    uv_loop_t *loop;
    const struct clock *clock;
    const char *name;     /* for logs */
    unsigned connections; /* limit on authenticated connections */
    unsigned max_unauthenticated;
    unsigned per_key;   /* limit on connections per TLS client key */
    size_t frame_limit; /* largest frame after authentication */
    bool any_user;      /* admit any local uid; the caller checks server_peer_ids */
    struct server_handlers handlers;
    /* Called after the last of the frames that arrived together. May be NULL. */
    void (*on_frames_end)(struct server_conn *c);
    /* Whether a connection without requests holds nothing that its client would miss. It gets
     * handlers.arg. If NULL, no connection is closed to make room. */
    bool (*may_close)(void *arg, struct server_conn *c);
};

enum err server_open(const struct server_options *options, struct server **out) MUST_USE;
/* Sets the TLS context for new connections and takes ownership of it. NULL disables TLS. */
void server_set_tls(struct server *s, struct tls_context *context);
/* Listens on a TCP address. Returns ERR_IO if it cannot be bound; retry after the loop has run.
 * Returns ERR_BUSY if retried earlier, or if the server is already listening. */
enum err server_listen_tcp(struct server *s, const char *address) MUST_USE;
/* Listens on a Unix socket, replacing any old one. The socket has mode 0600 and admits only root
 * and this process's user. With `any_user`, it has mode 0666 and admits everyone. */
enum err server_listen_local(struct server *s, const char *path) MUST_USE;
/* Serves an already connected descriptor, and takes ownership of it even on failure. */
enum err server_adopt(struct server *s, int fd) MUST_USE;
/* Stops listening and drops all connections. The server is freed once the loop has closed them and
 * all have been released. Accepts NULL. */
void server_close(struct server *s);
unsigned server_connections(const struct server *s);
void server_drop_all(struct server *s); /* the server keeps listening */
/* Calls `each` for every ready connection. The callback may drop that connection. */
void server_each(struct server *s, void (*each)(void *arg, struct server_conn *c), void *arg);

/* Marks the connection as authenticated: it may send larger frames, and only the frame timeout
 * applies. ERR_BUSY: all slots, or all for its key, are in use; it stays unauthenticated. */
enum err server_authenticate(struct server_conn *c) MUST_USE;
/* The limit that the connection met in its last such call, even if room was made for it. */
struct server_limit {
    unsigned connections; /* 0 if it met none */
    bool of_key;
};
struct server_limit server_limit_met(const struct server_conn *c);
/* Queues a message, and drops the connection if its queue exceeds LIMIT_SEND_QUEUE. Returns
 * ERR_TOO_LARGE, queuing nothing, if the message exceeds the frame limit. */
enum err server_send(struct server_conn *c,
                     unsigned type,
                     uint64_t request,
                     const void *message) MUST_USE;
void server_end(struct server_conn *c);  /* closes after sending queued replies */
void server_drop(struct server_conn *c); /* closes immediately */
void server_hold(struct server_conn *c);
void server_release(struct server_conn *c);
unsigned server_held(const struct server_conn *c);
bool server_live(const struct server_conn *c); /* replies can still be delivered */
enum err server_peer_spki(struct server_conn *c, uint8_t out[X509_SPKI_HASH]) MUST_USE;
enum err server_peer_certificate(struct server_conn *c, struct buf *der) MUST_USE;
/* The peer's address, in the form of struct core_origin. Zero if local or unknown. */
void server_peer_address(const struct server_conn *c, uint8_t out[16]);
/* Converts a socket address to 16 bytes of IPv6, mapping IPv4. Other families give zeros. */
struct sockaddr_storage;
void server_address(const struct sockaddr_storage *from, uint8_t out[16]);
/* Gets the uid and gid of a local socket's peer, or returns ERR_IDENTITY. */
enum err server_peer_ids(const struct server_conn *c, unsigned *uid, unsigned *gid) MUST_USE;
void server_set_user(struct server_conn *c, void *user);
void *server_user(const struct server_conn *c);

#endif
