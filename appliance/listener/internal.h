/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to the framed server: server.c (listening, lifetimes), connection_slots.c
 * (limits, timeouts), stream.c (I/O) and scheduling.c (fair scheduling). */
#ifndef RINGKEEP_APPLIANCE_LISTENER_INTERNAL_H
#define RINGKEEP_APPLIANCE_LISTENER_INTERNAL_H

#include "appliance/listener/server.h"
#include "base/reject.h"
#include "proto/stream.h"

#define SERVER_CHUNK 65536u
#define SERVER_CLEAR SERVER_CHUNK
#define SERVER_SWEEP_MS 500u

/* The list that a connection is on. SLOT_UNKNOWN is not yet authenticated, and SLOT_KNOWN is.
 * SLOT_LEAVING has been dropped, but requests may still hold a reference to it. */
enum server_connection_slot { SLOT_UNKNOWN, SLOT_KNOWN, SLOT_LEAVING, SERVER_CONNECTION_SLOTS };
struct server_list {
    struct server_conn *newest, *oldest;
    unsigned count;
};

/* Connection and request counts shared by all connections with the same client key. */
struct server_share {
    struct server_share *next;
    uint8_t spki_hash[X509_SPKI_HASH];
    unsigned connections;
    uint64_t turn; /* the loop iteration that `taken` refers to */
    unsigned taken;
};
#define SERVER_SHARES 256u /* hash buckets in server.shares */

struct server {
    struct server_options o;
    struct tls_context *tls; /* owned; NULL without TLS */
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } listener;
    struct turn_away *away;
    bool listening, local, closing;
    char path[108]; /* the local socket's path */
    uv_prepare_t flush;
    uv_timer_t sweep;
    uv_idle_t keep_awake;
    unsigned handles; /* how many of the four libuv handles above are open */
    struct server_list lists[SERVER_CONNECTION_SLOTS];
    struct server_share *shares[SERVER_SHARES];
    uint64_t turn;
    unsigned sharing, shared;  /* active clients in this iteration and the previous one */
    unsigned requests, served; /* requests started, likewise */
    unsigned handshakes;       /* steps taken in this iteration */
    struct server_conn *later, *later_last; /* queue deferred to the next iteration */
    unsigned later_count;
    struct server_conn *dirty;
    uint64_t log_s; /* the second to which log_lines applies */
    unsigned log_lines;
    uint8_t chunk[SERVER_CHUNK];
    uint8_t clear[SERVER_CLEAR]; /* the chunk, decrypted; wiped after use */
};

struct server_conn {
    struct server *server;
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } io;
    enum server_connection_slot slot;
    struct server_conn *older, *newer, *dirty_next, *later_next, *later_last;
    struct server_share *share; /* NULL until authenticated by TLS */
    struct server_share alone;  /* used if share is NULL */
    struct tls_conn *tls;       /* NULL without TLS */
    struct frames in;           /* input; allocated only for pending frames */
    struct buf out;             /* plaintext replies of this loop iteration */
    struct buf sending;         /* data of the uv_write in progress */
    uv_write_t write;
    uint64_t since_ms;
    uint64_t active_ms; /* when it was last sent something */
    struct server_limit met;
    uint64_t partial_ms;               /* when the partial frame began, or 0 */
    uint64_t sending_ms;               /* when the write in progress began */
    uint8_t spki_hash[X509_SPKI_HASH]; /* the authenticated TLS client's key */
    unsigned held;
    bool ready, ending, shut, closing, closed, writing, is_dirty, is_later;
    void *user;
};

void server_list_add(struct server_conn *c, enum server_connection_slot slot);
void server_list_remove(struct server_conn *c);
/* Drops the oldest unauthenticated connection if there are too many of them. */
void server_make_space(struct server *s);
/* Drops connections that have timed out, and frees the empty buffers of the others. */
void server_sweep(struct server *s);
/* Writes to the security log, at most LIMIT_REFUSALS_LOGGED lines per second. */
void server_log(struct server *s, const char *what, enum err e);

/* Counts the connection against its client key. */
enum err server_share_join(struct server_conn *c) MUST_USE;
void server_share_leave(struct server_conn *c);
/* Returns the share of the connection's key, or NULL if that has no authenticated connection. */
const struct server_share *server_share_of(const struct server_conn *c);
/* Charges one request to the client's quota for this loop iteration. False if none is left. */
bool server_quota_take(struct server_conn *c);
/* The same for a step of a handshake. All unauthenticated connections share one quota. */
bool server_handshake_take(struct server *s);
void server_defer_input(struct server_conn *c);
void server_cancel_deferral(struct server_conn *c);
void server_iteration_begin(struct server *s);

/* Processes input deferred in an earlier iteration, then resumes reading. */
void server_stream_resume(struct server_conn *c);
void server_stream_start(struct server_conn *c);
void server_stream_dirty(struct server_conn *c);
void server_stream_trim(struct server_conn *c);
void server_stream_flush(struct server_conn *c);
/* Marks the connection ready and calls on_ready, closing the connection if that fails. */
void server_became_ready(struct server_conn *c);

#endif
