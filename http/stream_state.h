/* SPDX-License-Identifier: Apache-2.0 */
/* Private to listener.c, which accepts and evicts connections, and stream.c, which moves bytes. */
#ifndef RINGKEEP_HTTP_STREAM_STATE_H
#define RINGKEEP_HTTP_STREAM_STATE_H

#include <sys/queue.h>

#include "http/stream.h"

#define NET_RECORD 16384u /* plaintext of one TLS record */

struct net_stream {
    LIST_ENTRY(net_stream) link;
    uint64_t deadline_ms, turn; /* turn: orders the streams by their last progress */
    unsigned share;
    bool paused, finishing, closing;
    bool stalled; /* input arrived while paused, so the socket is not watched */
    bool shaken;  /* the handshake is complete */
    bool ended;   /* the peer sent close_notify */
    struct net_listener *listener;
    struct tls_conn *tls;
    struct buf held, out; /* plaintext not yet used; bytes for the socket */
    size_t sent;          /* of out */
    int fd, events;
    uint8_t address[NET_ADDRESS];
    uv_poll_t poll;
    max_align_t state[];
};

struct net_listener {
    struct net_options o;
    uv_poll_t poll;
    uv_timer_t sweep;
    LIST_HEAD(, net_stream) streams;
    unsigned count, handles;
    uint64_t turn, seed;
    unsigned of_share[NET_SHARES];
    uint8_t input[NET_RECORD], output[NET_RECORD];
};

/* Watches the socket for what the stream's state requires. */
void net_watch(struct net_stream *s);
/* One of the listener's handles or streams has closed. The last one frees it. */
void net_release(struct net_listener *l);

#endif
