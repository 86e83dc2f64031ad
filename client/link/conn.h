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
struct client_call;
struct client_channel;
struct client_conn;
struct client_waiter;
struct ringkeep_client;

/* A session that the member holds for this connection. */
struct client_session {
    uint8_t keyring_id[ID_SIZE];
    uint64_t number;                /* 0 while the session is being opened */
    uint64_t serial;                /* serial of its login; 0 without a login */
    uint64_t round;                 /* that login's relogin.count; 0 without a login */
    uint64_t used;                  /* request number at its last use, for LRU eviction */
    struct client_channel *channel; /* STC channel; only the connection's table owns it */
};

/* A pending reply that no call waits for. The reading thread passes it to `take`, or drops it if
 * that is NULL. An error from `take` closes the connection. */
struct client_late {
    enum err (*take)(struct ringkeep_client *c,
                     struct client_conn *conn,
                     const struct client_session *about,
                     const struct Ringkeep__Reply *reply);
    struct client_session about;
    uint64_t number; /* request number */
};

/* One request on a shared connection (client/link/mux.h). The caller owns and zeroes it. */
struct client_slot {
    struct client_conn *conn; /* NULL until the request is sent */
    uint64_t number;
    unsigned type;
    unsigned flags;   /* of the frame; set before it is sent */
    uint64_t session; /* session that the request uses, or 0 */
    bool done;        /* finished; the fields below are valid */
    enum err error;   /* connection error, or ERR_OK if a reply arrived */
    struct message_arena *arena;
    struct Ringkeep__Reply *reply;
    struct client_waiter *waiter; /* notified on completion; may be NULL */
};

/* The challenge for a connection's next login (client/link/spare_challenge.h). */
struct client_spare_challenge {
    unsigned logins; /* in the current series */
    uint64_t login_ms, asked_ms;
    bool pending;
    struct buf reply;
    struct secret probe;
};

enum client_conn_phase { CLIENT_CONN_DIALING, CLIENT_CONN_HANDSHAKING, CLIENT_CONN_OPEN };

struct client_conn {
    int fd;
    os_poller poller;
    unsigned watched; /* registered os_ready bits, or 0 */
    enum client_conn_phase phase;
    struct client_host host;
    unsigned dial_next; /* index of the next address to try */
    uint64_t dialed_ms; /* when the current address was dialed */
    char address[LIMIT_ADDRESS];
    char why[LIMIT_ADDRESS + 192]; /* description of the failure */
    struct tls_conn *tls;
    struct frames in;
    struct buf out;   /* frames not yet encrypted */
    struct buf wire;  /* TLS output not yet sent */
    uint64_t request; /* last request number; starts at random and increases */
    bool broken;      /* failed; must be closed and not reused */
    struct client_session *sessions;
    size_t session_count, session_capacity;
    struct client_spare_challenge spare;
    /* The remaining fields belong to client/link/mux.c. */
    bool sending; /* a thread is writing `wire` to the socket without the lock */
    bool retired; /* takes no more calls */
    bool behind;  /* its member was not current at the last reply */
    unsigned member;
    unsigned users;                                             /* calls using the connection */
    struct client_slot *waiting[LIMIT_REQUESTS_PER_CONNECTION]; /* by request number modulo size */
    uint64_t in_flight;                                         /* used entries of `waiting` */
    struct client_late late[LIMIT_REQUESTS_PER_CONNECTION];
    unsigned late_count;
    struct client_slot greeting; /* the hello request */
    uint64_t ready_by_ms;        /* deadline for the member's next step in connecting */
    unsigned timeouts;           /* of earlier handshakes; each doubles the time for this one */
    uint64_t heard_ms;          /* of the last reply, step in connecting, or request after idling */
    bool unread;                /* has unprocessed frames */
    enum err read_error;        /* socket error to report after those frames */
    bool ready;                 /* hello answered and identity verified */
    uint32_t minor;             /* the member's minor protocol version */
    bool too_old;               /* that version is below PROTOCOL_MINOR_FLOOR */
    enum err error;             /* why it is broken */
    uint64_t trust;             /* client_trust.swaps when it was dialed */
    uint8_t member_id[ID_SIZE]; /* from the hello reply */
    uint64_t pinged_ms;         /* time of the unanswered ping, or 0 (client/link/silence.h) */
    bool replaced; /* closed in favor of a newer connection, so the address is not down */
    struct client_call *leaders; /* calls in `out` that take followers (client/link/combine.h) */
    struct client_call **leaders_end;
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
/* Dials the host's next address once ready_by_ms has passed. ERR_TIMEOUT if none is left. */
enum err client_conn_expire(struct client_conn *c) MUST_USE;
/* Registers the events that the connection now waits for. Their owner is the connection. */
enum err client_conn_watch(struct client_conn *c, os_poller poller) MUST_USE;

/* -- many requests at once, without waiting; an error breaks the connection ------------ */
/* Encrypts the frames in `out` with one TLS write, and appends the result to `wire`. */
enum err client_conn_seal(struct client_conn *c) MUST_USE;
/* Sends as much of `wire` as the socket accepts now. Call it without the client's lock. */
enum err client_conn_send(struct client_conn *c) MUST_USE;
/* Reads ahead without the lock, into a thread-local buffer that this thread's next client_conn_pull
 * consumes. A NULL connection clears that buffer. */
void client_conn_read_ahead(const struct client_conn *c);
/* Reads available input. ERR_UNREACHABLE means closed; frames read before remain available. */
enum err client_conn_pull(struct client_conn *c) MUST_USE;
/* Returns the next complete frame, valid until the next call on c, or ERR_NOTFOUND. */
enum err client_conn_frame(struct client_conn *c, struct frame *out) MUST_USE;

/* -- one request at a time, waiting ------------------------------------------------------ */
/* Connects, blocking. The thread's error text explains ERR_UNREACHABLE, ERR_TIMEOUT and ERR_TLS. */
enum err client_conn_open(struct tls_context *tls,
                          const char *address,
                          uint64_t deadline_ms,
                          struct client_conn **out,
                          enum tls_fault *fault /* of a failure; may be NULL */) MUST_USE;
/* Sends a message and waits for its reply. ERR_OK means that a well-formed, matching reply arrived,
 * even if it carries an error. An I/O or protocol failure breaks the connection. */
enum err client_conn_exchange(struct client_conn *c,
                              unsigned type,
                              const void *message,
                              uint64_t deadline_ms,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out) MUST_USE;

bool client_conn_delivered(const struct client_conn *c); /* TCP has acknowledged all requests */
bool client_conn_ended(struct client_conn *c);    /* closed by the member, even if not yet read */
void client_conn_shutdown(struct client_conn *c); /* shuts the socket down without freeing */
/* Closes and frees c, which may be NULL. `graceful` shuts TLS down if that does not block. */
void client_conn_close(struct client_conn *c, bool graceful);
void client_conn_abandon(struct client_conn *c); /* after fork: closes and sends nothing */

struct client_session *client_conn_session(struct client_conn *c,
                                           const uint8_t keyring_id[ID_SIZE]);
/* Whether a pending request uses the session. */
bool client_conn_needs(const struct client_conn *c, const struct client_session *s);
/* The least recently used session that no pending request needs, or NULL. */
struct client_session *client_conn_idle_session(struct client_conn *c);
/* Stores a session, replacing any other session for the same keyring. */
enum err client_conn_keep_session(struct client_conn *c, const struct client_session *s) MUST_USE;
void client_conn_forget_session(struct client_conn *c, const uint8_t keyring_id[ID_SIZE]);

#endif
