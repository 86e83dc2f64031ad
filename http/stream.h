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
#include "http/proxy.h"

#define NET_ADDRESS_TEXT 46u
#define NET_SHARES 8192u

struct net_listener;
struct net_stream;

/* Which peers may speak for a client, and where refused connections are reported. */
struct net_peers {
    struct proxy_list proxies;    /* must begin with a PROXY header */
    struct proxy_list forwarders; /* HTTP only: their X-Forwarded-For is believed */
    void (*refused)(struct net_peers *p, const uint8_t address[NET_ADDRESS], const char *why);
    /* Optional; a connection came beyond this limit, or with 0 beyond that of open files. */
    void (*crowded)(struct net_peers *p, unsigned connections);
};

struct net_options {
    int fd; /* listening socket, closed even if opening fails; -1 to use only net_adopt */
    /* Returns a new connection's TLS context, or NULL to drop it. Leave unset for plaintext. */
    struct tls_context *(*tls)(void *arg);
    struct net_peers *peers; /* optional; must outlive the listener */
    unsigned connections;
    unsigned first_ms; /* a new connection's timeout, including the TLS handshake */
    size_t state_size; /* bytes of per-connection state (net_state) */
    void *arg;
    void (*secured)(struct net_stream *s); /* optional; called after the TLS handshake */
    /* Receives input and returns the bytes consumed. The rest is offered again later. */
    size_t (*data)(struct net_stream *s, struct bytes data);
    /* Optional; called when the deadline passes. The stream is then closed, unless the callback
     * sets a new deadline or calls net_finish. */
    void (*timed_out)(struct net_stream *s);
    /* Optional; called when all buffered output has been sent. */
    void (*drained)(struct net_stream *s);
    /* The last callback of every stream, which is then freed. */
    void (*closed)(struct net_stream *s);
    /* The last callback of the listener, after net_listener_close. May be NULL. */
    void (*ended)(void *arg);
};

/* Listens at "IP:PORT". Returns ERR_CONFIG for a bad address, or an error of base/syserr.h. */
enum err net_listen(const char *address, int *out) MUST_USE;
enum err net_listener_open(uv_loop_t *loop,
                           const struct net_options *o,
                           struct net_listener **out) MUST_USE;
void net_adopt(struct net_listener *l, int fd); /* takes ownership of a connected socket */
unsigned net_connections(const struct net_listener *l);
void net_each(struct net_listener *l, void (*visit)(struct net_stream *s));
/* Closes the listening socket and keeps the connections. */
void net_listener_stop(struct net_listener *l);
/* Closes the listener and its connections. The loop must run again to free them. Accepts NULL. */
void net_listener_close(struct net_listener *l);

void *net_state(struct net_stream *s); /* the protocol's state, initially zeroed */
void *net_arg(const struct net_stream *s);
struct tls_conn *net_tls(struct net_stream *s); /* NULL for a plaintext connection */
/* Returns the peer's IPv6 or IPv4-mapped address, or zeros for a Unix socket. */
const uint8_t *net_address(const struct net_stream *s);
const char *net_address_text(const uint8_t address[NET_ADDRESS], char out[NET_ADDRESS_TEXT]);
/* Returns the peer's accounting bucket: a keyed hash of its address, less than NET_SHARES. */
unsigned net_share(const struct net_stream *s);
unsigned net_share_of(const struct net_listener *l, const uint8_t address[NET_ADDRESS]);

/* Sends both parts, with one system call if they are small. Data that the socket does not accept is
 * buffered, and no input is delivered until it is sent. A failure closes the stream. */
void net_send(struct net_stream *s, struct bytes first, struct bytes second);
/* Allocates the buffer for a large net_send, which must follow. False if memory is short. */
bool net_reserve(struct net_stream *s, size_t size);
/* An upper bound for a body of this size with its head, in TLS records. */
size_t net_wire_size(size_t size);
size_t net_unsent(const struct net_stream *s);
void net_deadline(struct net_stream *s, uint64_t ms); /* sets the deadline to now + ms */
/* Pause a stream while its request is processed. It then delivers no input and is not evicted. */
void net_pause(struct net_stream *s);
void net_resume(struct net_stream *s);
/* Closes gracefully after the pending output. Input is read and discarded, to avoid a reset. */
void net_finish(struct net_stream *s);
void net_close(struct net_stream *s); /* immediate; safe to repeat until `closed` runs */

#endif
