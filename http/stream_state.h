/* SPDX-License-Identifier: Apache-2.0 */
/* Private to listener.c, which accepts and evicts connections, and stream.c, which moves bytes. */
#ifndef RINGKEEP_HTTP_STREAM_STATE_H
#define RINGKEEP_HTTP_STREAM_STATE_H

#include <sys/queue.h>

#include "http/stream.h"

#define NET_RECORD 16384u /* maximum plaintext bytes in one TLS record */

struct net_stream {
    LIST_ENTRY(net_stream) link;
    uint64_t deadline_ms, turn; /* turn orders streams by last progress, for eviction */
    unsigned share;
    bool paused, finishing, closing;
    bool stalled;      /* input arrived while paused, so the socket is not watched */
    bool awaits_proxy; /* `held` collects the PROXY header */
    bool handshake_done;
    bool ended; /* the peer sent close_notify */
    struct net_listener *listener;
    struct tls_conn *tls;
    struct buf held, out; /* unconsumed plaintext input; output queued for the socket */
    size_t sent;          /* bytes of `out` already sent */
    int fd, events;
    uint8_t address[NET_ADDRESS];
    uv_poll_t poll;
    max_align_t state[];
};

struct net_listener {
    LIST_ENTRY(net_listener) link;
    struct net_options o;
    uv_poll_t poll;
    uv_timer_t sweep;
    LIST_HEAD(, net_stream) streams;
    unsigned count, handles;
    uint64_t turn, seed;
    unsigned of_share[NET_SHARES];
    uint8_t input[NET_RECORD], output[NET_RECORD];
};

/* Updates the events for which the socket is polled, according to the stream's state. */
void net_watch(struct net_stream *s);
/* Drops the reference of a closed handle or stream, and frees the listener after the last one. */
void net_release(struct net_listener *l);

#endif
