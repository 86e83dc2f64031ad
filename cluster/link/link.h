/* SPDX-License-Identifier: Apache-2.0 */
/* One TLS connection over TCP. It carries frames, or raw bytes once it has become a stream. Buffers
 * are bounded in both directions, and every wait has a deadline. Loop thread.
 *
 * Callbacks run from the loop, never from inside a function of this header, except that link_resume
 * may call on_data. on_closed is the last callback and runs exactly once for every link that was
 * returned. The link is freed after it. */
#ifndef RINGKEEP_CLUSTER_LINK_LINK_H
#define RINGKEEP_CLUSTER_LINK_LINK_H

#include <uv.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/crypt/tls.h"
#include "proto/frame.h"

#define LINK_WHY (LIMIT_ADDRESS + 96u)

struct link;
struct link_handlers {
    void (*on_ready)(void *arg, struct link *l); /* TLS is up; precedes any frame */
    void (*on_frame)(void *arg, struct link *l, const struct frame *f);
    void (*on_data)(void *arg, struct link *l, struct bytes data); /* raw mode only */
    void (*on_drain)(void *arg, struct link *l); /* raw mode: send queue is empty */
    void (*on_closed)(void *arg, struct link *l, enum err e, const char *why);
};

struct link_options {
    uv_loop_t *loop;
    struct tls_context *tls; /* borrowed for the call */
    const struct link_handlers *handlers;
    void *arg;
    size_t frame_limit; /* maximum size of an incoming frame; see link_set_limit */
    size_t send_limit;  /* maximum bytes queued for sending */
    /* The server's key hash, or NULL. If a DNS name has several addresses, those with another key
     * are skipped. The last address is not checked, so the owner must still check the key. */
    const uint8_t *expected_key;
};

/* Accepts a pending connection. Call from the listener's connection callback. */
enum err link_accept(const struct link_options *o,
                     uv_stream_t *listener,
                     struct link **out) MUST_USE;
/* Connects to "host:port". A DNS name is resolved off the loop, and its addresses are tried in
 * turn. Each address gets LIMIT_CONNECT_MS for the connection and the handshake. */
enum err link_connect(const struct link_options *o,
                      const char *address,
                      struct link **out) MUST_USE;
/* Whether the link closed because its DNS name could not be resolved. Call from on_closed. */
bool link_is_unresolved(const struct link *l);
/* Parses "a.b.c.d:port" or "[v6]:port". Returns ERR_CONFIG for anything else. */
enum err link_parse_address(const char *address, struct sockaddr_storage *out) MUST_USE;

/* Transfers the link to a new owner. */
void link_hand_over(struct link *l, const struct link_handlers *handlers, void *arg);
void link_set_limit(struct link *l, size_t frame_limit);
/* Closes the link with ERR_TIMEOUT after `ms`. Zero cancels the deadline. */
void link_set_deadline(struct link *l, unsigned ms);
/* Switches to raw mode: everything after the current frame goes to on_data. */
void link_set_raw(struct link *l);

/* ERR_BUSY: send_limit is reached, and nothing was queued. ERR_UNREACHABLE: the link is closing. */
enum err link_send(struct link *l, unsigned type, uint64_t request, const void *message) MUST_USE;
enum err link_write(struct link *l, struct bytes data) MUST_USE;
size_t link_queued(const struct link *l);
/* Pause and resume reading from the network. */
void link_pause(struct link *l);
void link_resume(struct link *l);

/* Closes once the queued data has been sent, or after one second. */
void link_end(struct link *l, enum err e, const char *why);
void link_close(struct link *l, enum err e, const char *why); /* immediately; accepts NULL */
bool link_is_open(const struct link *l);
enum err link_peer_hash(struct link *l, uint8_t out[X509_SPKI_HASH]) MUST_USE;
bool link_remote(const struct link *l, struct sockaddr_storage *out) MUST_USE;
unsigned link_group(struct link *l);            /* TLS key exchange group */
const char *link_address(const struct link *l); /* the remote address, for logs */

#endif
