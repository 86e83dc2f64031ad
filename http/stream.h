/* SPDX-License-Identifier: Apache-2.0 */
/* A listener and its connections, with or without TLS, for any protocol: HTTP, gRPC and KMIP. It
 * enforces the connection limit and the deadlines. When every slot is taken, the address with the
 * most connections loses the one that has waited longest, unless its request is being processed.
 *
 * Loop thread only. No function calls back before it returns. */
#ifndef RINGKEEP_HTTP_STREAM_H
#define RINGKEEP_HTTP_STREAM_H

#include <uv.h>

#include "base/crypt/tls.h"

#define NET_ADDRESS 16u
#define NET_ADDRESS_TEXT 46u
#define NET_SHARES 8192u

struct net_listener;
struct net_stream;

struct net_options {
    int fd; /* a listening socket, taken over even on failure; -1: only net_adopt */
    /* Returns the context for a new connection, or NULL to drop it. NULL: no TLS. */
    struct tls_context *(*tls)(void *arg);
    unsigned connections;
    unsigned first_ms; /* the first deadline, which includes the handshake */
    size_t state_size; /* of net_state */
    void *arg;
    void (*secured)(struct net_stream *s); /* after the TLS handshake; may be NULL */
    /* Returns the number of bytes used. The rest is offered again in a later turn of the loop. */
    size_t (*data)(struct net_stream *s, struct bytes data);
    /* The deadline has passed. The stream is closed unless the callback sets another or calls
     * net_finish. May be NULL. */
    void (*late)(struct net_stream *s);
    /* Output that had to wait has been sent. May be NULL. */
    void (*drained)(struct net_stream *s);
    /* The last callback of every stream, which is then freed. */
    void (*closed)(struct net_stream *s);
    /* The last callback of the listener, after net_listener_close. May be NULL. */
    void (*ended)(void *arg);
};

/* Opens a listening socket at "IP:PORT". ERR_CONFIG: malformed. Otherwise see base/syserr.h. */
enum err net_listen(const char *address, int *out) MUST_USE;
enum err net_listener_open(uv_loop_t *loop,
                           const struct net_options *o,
                           struct net_listener **out) MUST_USE;
void net_adopt(struct net_listener *l, int fd); /* a connection; taken over */
unsigned net_connections(const struct net_listener *l);
void net_each(struct net_listener *l, void (*visit)(struct net_stream *s));
/* Closes the listening socket and keeps the connections. */
void net_listener_stop(struct net_listener *l);
/* Closes every connection. The loop must run once more. NULL is fine. */
void net_listener_close(struct net_listener *l);

void *net_state(struct net_stream *s); /* the protocol's, zeroed at first */
void *net_arg(const struct net_stream *s);
struct tls_conn *net_tls(struct net_stream *s); /* NULL: no TLS */
/* IPv6, or IPv4 mapped into it; zero for a Unix socket. */
const uint8_t *net_address(const struct net_stream *s);
const char *net_address_text(const uint8_t address[NET_ADDRESS], char out[NET_ADDRESS_TEXT]);
/* A keyed hash of the address below NET_SHARES, for accounting. */
unsigned net_share(const struct net_stream *s);

/* Sends both parts, with one system call if they are small. What the peer does not take at once is
 * copied, and no input is delivered until it has. A failure closes the stream. */
void net_send(struct net_stream *s, struct bytes first, struct bytes second);
size_t net_unsent(const struct net_stream *s);
void net_deadline(struct net_stream *s, uint64_t ms); /* from now */
/* A paused stream delivers no input and keeps its slot: its request is being processed. */
void net_pause(struct net_stream *s);
void net_resume(struct net_stream *s);
/* Sends what is left and closes, discarding input meanwhile so that the peer gets the output. */
void net_finish(struct net_stream *s);
void net_close(struct net_stream *s); /* at once; may be repeated until `closed` */

#endif
