/* SPDX-License-Identifier: Apache-2.0 */
/* One connection to one member: frames over TLS over a socket. It carries either many concurrent
 * requests without blocking (client/link/mux.c), or one request at a time for one thread
 * (client_conn_exchange). Every wait has a deadline in milliseconds of the monotonic clock. Never
 * raises SIGPIPE. */
#ifndef RINGKEEP_CLIENT_LINK_CONN_H
#define RINGKEEP_CLIENT_LINK_CONN_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/crypt/tls.h"
#include "client/link/host.h"
#include "proto/stream.h"

struct Ringkeep__Reply;
struct client_channel;
struct client_conn;
struct client_waiter;
struct ringkeep_client;

/* A session that the member holds for this connection. */
struct client_session {
    uint8_t keyring_id[ID_SIZE];
    uint64_t number;                /* 0: it is being opened */
    uint64_t serial;                /* of the login it was opened with; 0 public */
    uint64_t used;                  /* the connection's last request when it was last wanted */
    struct client_channel *channel; /* of STC; only the connection's table holds a reference */
};

/* An answer that nobody waits for: the thread that reads hands it to `take` (NULL: drops it).
 * An error ends the connection. */
struct client_late {
    enum err (*take)(struct ringkeep_client *c,
                     struct client_conn *conn,
                     const struct client_session *about,
                     const struct Ringkeep__Reply *reply);
    struct client_session about;
    uint64_t number; /* of the request */
};

/* One request on a shared connection (client/link/mux.h). The caller owns and zeroes it. */
struct client_slot {
    struct client_conn *conn; /* NULL: not on its way */
    uint64_t number;
    unsigned type;
    uint64_t session; /* that it is asked under; 0: none */
    bool done;        /* what follows is set */
    enum err error;   /* of the connection; ERR_OK: a reply came */
    struct message_arena *arena;
    struct Ringkeep__Reply *reply;
    struct client_waiter *waiter; /* notified on completion; may be NULL */
};

enum client_conn_phase { CLIENT_CONN_DIALING, CLIENT_CONN_SHAKING, CLIENT_CONN_OPEN };

struct client_conn {
    int fd, epoll;
    uint32_t watched; /* epoll events; 0: not registered */
    enum client_conn_phase phase;
    struct client_host host;
    unsigned dial_next; /* index of the next address to try */
    uint64_t dialed_ms; /* when the present address was dialled */
    char address[LIMIT_ADDRESS];
    char why[256]; /* description of the failure */
    struct tls_conn *tls;
    struct frames in;
    struct buf out;   /* frames not yet encrypted */
    struct buf wire;  /* TLS output not yet sent */
    uint64_t request; /* last request number; starts at random and increases */
    bool broken;      /* close it, do not use it again */
    struct client_session *sessions;
    size_t session_count, session_capacity;
    /* client/link/mux.c */
    bool sending; /* a thread is at `wire` and the socket, without the lock */
    bool retired; /* takes no more calls */
    unsigned member;
    unsigned users;                                             /* calls that have it */
    struct client_slot *waiting[LIMIT_REQUESTS_PER_CONNECTION]; /* indexed by request number */
    uint64_t in_flight;                                         /* bit set of the used entries */
    struct client_late late[LIMIT_REQUESTS_PER_CONNECTION];
    unsigned late_count;
    struct client_slot greeting; /* its hello */
    uint64_t ready_by_ms;        /* deadline for the hello's reply */
    uint64_t heard_ms;           /* an answer came, or nothing was awaited */
    bool unread;                 /* has unprocessed frames */
    enum err pulled;             /* the error that follows those frames */
    bool ready;                  /* hello answered and identity verified */
    uint32_t minor;              /* the version of requests that the member takes */
    enum err error;              /* why it is broken */
    uint64_t trust;              /* client_trust.swaps when it was dialed */
    uint8_t member_id[ID_SIZE];  /* from its hello */
    uint64_t pinged_ms; /* when it was found silent; 0: it is not (client/link/silence.h) */
    bool replaced;      /* closed in favor of a newer connection, so the address is not down */
    struct client_conn *next_all;
};

uint64_t client_now_ms(void);

/* Starts to connect. Call client_conn_advance on each event from client_conn_watch until the phase
 * is CLIENT_CONN_OPEN. A failure breaks the connection and sets `why`. */
enum err client_conn_begin(struct tls_context *tls,
                           const char *address,
                           const struct client_host *host,
                           struct client_conn **out) MUST_USE; /* tls_conn_resume may follow */
enum err client_conn_advance(struct client_conn *c) MUST_USE;
/* ready_by_ms has passed: dials the next address of the host. ERR_TIMEOUT: there is none. */
enum err client_conn_expire(struct client_conn *c) MUST_USE;
/* Registers the events that the connection now waits for. The epoll data is the connection. */
enum err client_conn_watch(struct client_conn *c, int epoll) MUST_USE;

/* -- many requests at once, without waiting; an error breaks the connection ------------ */
/* What `out` holds goes to `wire` as one TLS write. */
enum err client_conn_seal(struct client_conn *c) MUST_USE;
/* As much of `wire` as the socket takes now. Without the client's lock. */
enum err client_conn_send(struct client_conn *c) MUST_USE;
/* Without the lock, by the thread that will call client_conn_pull: the first part of it. NULL:
 * nothing after all. */
void client_conn_receive(const struct client_conn *c);
/* Reads what the socket has now. ERR_UNREACHABLE: it has ended; what came before is there still. */
enum err client_conn_pull(struct client_conn *c) MUST_USE;
/* The next whole frame of what was read, valid until the next call on c;
 * ERR_NOTFOUND: none. */
enum err client_conn_frame(struct client_conn *c, struct frame *out) MUST_USE;

/* -- one request at a time, waiting ------------------------------------------------------ */
/* ERR_UNREACHABLE, ERR_TIMEOUT, ERR_TLS: the text of the thread says more. */
enum err client_conn_open(struct tls_context *tls,
                          const char *address,
                          uint64_t deadline_ms,
                          struct client_conn **out) MUST_USE;
/* Sends a message and waits for its reply. ERR_OK: a well-formed reply of the
 * right number, whatever its error field says. On failure the connection is broken. */
enum err client_conn_exchange(struct client_conn *c,
                              unsigned type,
                              const void *message,
                              uint64_t deadline_ms,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out) MUST_USE;

bool client_conn_delivered(const struct client_conn *c); /* TCP has acknowledged all requests */
bool client_conn_ended(struct client_conn *c); /* closed by the member, even if not yet read */
void client_conn_cut(struct client_conn *c);   /* closes the socket but keeps the error */
/* polite: shuts TLS down cleanly if that does not block. Accepts NULL. */
void client_conn_close(struct client_conn *c, bool polite);
void client_conn_abandon(struct client_conn *c); /* after fork: closes without a byte */

struct client_session *client_conn_session(struct client_conn *c,
                                           const uint8_t keyring_id[ID_SIZE]);
/* The least recently used session that no pending request needs, or NULL. */
struct client_session *client_conn_idle_session(struct client_conn *c);
/* Adds or replaces. */
enum err client_conn_keep_session(struct client_conn *c, const struct client_session *s) MUST_USE;
void client_conn_forget_session(struct client_conn *c, const uint8_t keyring_id[ID_SIZE]);

#endif
