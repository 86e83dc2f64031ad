/* SPDX-License-Identifier: Apache-2.0 */
/* A server of framed messages on a stream: the client door (TCP with TLS) and the
 * admin door (a local socket). Length before content, bound before allocation: a
 * connection that is not yet known may send LIMIT_FRAME_UNAUTHENTICATED at a time
 * and has LIMIT_HANDSHAKE_MS to become known; afterwards a frame that has begun has
 * LIMIT_FRAME_MS, in either direction. What is answered within one turn of the loop
 * leaves in one write. Loop thread.
 *
 * Nobody takes all places (docs/internals/load-balancing.md 7): strangers have some of their own,
 * where the oldest makes room for the newest, and one key has its part of the others.
 *
 * A connection lives until it is closed *and* nobody holds it: each request under
 * way holds its connection; what it answers afterwards is dropped. */
#ifndef RINGKEEP_APPLIANCE_LISTENER_SERVER_H
#define RINGKEEP_APPLIANCE_LISTENER_SERVER_H

#include <uv.h>

#include "base/clock.h"
#include "base/crypt/tls.h"
#include "proto/frame.h"

struct server;
struct server_conn;

struct server_handlers {
    /* Handshake done (TLS) or peer credentials right (local). Call server_know
     * here or later. An error closes the connection. */
    enum err (*on_ready)(void *arg, struct server_conn *c);
    void (*on_frame)(void *arg, struct server_conn *c, const struct frame *frame);
    void (*on_close)(void *arg, struct server_conn *c); /* only after on_ready */
    void (*on_free)(void *arg, struct server_conn *c);  /* the last holder is gone */
    void (*on_end)(void *arg);                          /* after server_close: nothing calls back */
    void *arg;
};
struct server_options {
    uv_loop_t *loop;
    const struct clock *clock;
    const char *name;     /* for logs */
    unsigned connections; /* known ones; strangers come on top */
    unsigned strangers;
    unsigned per_key;   /* of the known ones, where there is TLS */
    size_t frame_limit; /* of a known connection */
    bool any_user;      /* at the local socket: the owner looks at server_peer_ids itself */
    struct server_handlers handlers;
    /* After the last of those frames that came together; NULL: nobody cares. */
    void (*on_frames_end)(struct server_conn *c);
};

enum err server_open(const struct server_options *options, struct server **out) MUST_USE;
/* New connections use this context from now on. Taken over; NULL: no TLS. */
void server_set_tls(struct server *s, struct tls_context *context);
/* ERR_IO: the address cannot be had, e.g. another program has the port; may be tried
 * again once the loop has run (until then, and where it listens, ERR_BUSY). */
enum err server_listen_tcp(struct server *s, const char *address) MUST_USE;
/* Mode 0600; an old socket of that name is removed. Only root and our own uid are
 * served, unless the options say any_user: mode 0666. */
enum err server_listen_local(struct server *s, const char *path) MUST_USE;
/* Serves a connected descriptor (tests). Taken over, also on failure. */
enum err server_adopt(struct server *s, int fd) MUST_USE;
/* Stops listening, drops all connections and frees itself when the loop has run
 * their close callbacks and nobody holds one. NULL is fine. */
void server_close(struct server *s);
unsigned server_connections(const struct server *s);
void server_drop_all(struct server *s); /* goes on listening */
/* Those that are ready; each may drop its own. */
void server_each(struct server *s, void (*each)(void *arg, struct server_conn *c), void *arg);

/* From now on: larger frames, and no end while it keeps to its frames' time. ERR_BUSY:
 * all places are taken, or all that its key may have; it stays a stranger. */
enum err server_know(struct server_conn *c) MUST_USE;
/* Appends a framed message; the connection ends when LIMIT_SEND_QUEUE is passed.
 * ERR_TOO_LARGE: the message passes the frame limit (nothing appended). */
enum err server_send(struct server_conn *c,
                     unsigned type,
                     uint64_t request,
                     const void *message) MUST_USE;
void server_end(struct server_conn *c);  /* after what is queued */
void server_drop(struct server_conn *c); /* at once */
void server_hold(struct server_conn *c);
void server_release(struct server_conn *c);
unsigned server_held(const struct server_conn *c);
bool server_live(const struct server_conn *c); /* answers still reach the other side */
enum err server_peer_spki(struct server_conn *c, uint8_t out[X509_SPKI_HASH]) MUST_USE;
/* From where, as struct core_origin has it; zero: this machine's socket, or not known. */
void server_peer_address(const struct server_conn *c, uint8_t out[16]);
/* The same of what getpeername says. */
struct sockaddr_storage;
void server_address(const struct sockaddr_storage *from, uint8_t out[16]);
/* Whose process is at the other end of a local socket. ERR_IDENTITY: the kernel does not say. */
enum err server_peer_ids(const struct server_conn *c, unsigned *uid, unsigned *gid) MUST_USE;
void server_set_user(struct server_conn *c, void *user);
void *server_user(const struct server_conn *c);

#endif
