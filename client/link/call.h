/* SPDX-License-Identifier: Apache-2.0 */
/* One call of the library. It tries each member once, and repeats the round on transient errors
 * until the deadline. A call is a state machine: client_call_step advances as far as it can without
 * blocking. A blocked thread (client_call_run) or a queue's poll (client/queue.c) steps it again
 * when a reply arrives or its timer expires.
 *
 * A request may be sent many times, so values that must not change (request id, base index, object
 * id) are chosen beforehand.
 *
 * pool.c knows the members' load and health, and hedge.c runs the attempt at one of them, and at a
 * second if the first is slow. mux.c sends it over a shared connection (conn.c), and waiter.c wakes
 * the call when the reply is there. Sessions belong to a connection and tickets to the client, so
 * session.c can continue a login at any member. The library starts no threads: all of this runs on
 * those of its callers. */
#ifndef RINGKEEP_CLIENT_LINK_CALL_H
#define RINGKEEP_CLIENT_LINK_CALL_H

#include <protobuf-c/protobuf-c.h>

#include "client/link/authorization.h"
#include "client/link/reseal.h"
#include "client/link/state.h"
#include "client/stc/plan.h"

struct client_call;
struct client_staging;
typedef enum err (*client_attempt_cb)(struct client_call *call, void *arg);

/* A request and its result. The pointers refer to fields of `message` that each attempt fills
 * in. */
struct client_request {
    const uint8_t *keyring_id; /* keyring whose session is used, or NULL */
    const void *message;
    unsigned type;               /* frame type; 0 only opens the session */
    unsigned flags;              /* FRAME_CONFIRM, FRAME_LOCAL or 0 */
    bool repeatable;             /* may be hedged: any member gives the same result */
    bool changes;                /* changes state, so a lost reply leaves the outcome unknown */
    client_attempt_cb attempt;   /* optional blocking action run instead of sending `message` */
    struct message_arena *arena; /* holds the reply; the caller drops it */
    struct Ringkeep__Reply *reply;
    struct Ringkeep__Operate *combinable; /* `message`, if it may travel with other calls */
    struct bytes result;                  /* replaces `reply` for such a request */
    uint64_t serial;                      /* login serial of the last attempt; 0 without a login */
    unsigned member;                      /* of the last attempt */
    struct Ringkeep__Write *write;        /* write header, kept across retries; NULL for reads */

    uint64_t *session;
    protobuf_c_boolean *has_min_index; /* NULL if the message has no min_index */
    uint64_t *min_index;
    client_attempt_cb prepare;      /* blocking step before each attempt, at the same member */
    void *arg;                      /* passed to attempt and prepare */
    uint64_t request_ms;            /* timeout for one reply; 0 waits until the call's deadline */
    uint64_t min_timeout_ms;        /* raises the call's timeout to at least this */
    uint64_t timeout_ms;            /* replaces the call's timeout unless 0 */
    uint64_t excluded;              /* bit mask of members that must not be tried */
    uint64_t avoid;                 /* those that are tried last */
    struct client_staging *staging; /* the transaction whose connection it uses, or NULL */
    unsigned sent;                  /* how many times it was sent */
    bool rebased;                   /* got a new base index after a recovery epoch change */
};

/* Initializers for a message in a session, and for one that also has min_index. */
#define CLIENT_REQUEST(of_keyring, kind, m)                                                        \
    .keyring_id = (of_keyring), .type = FRAME_##kind, .message = &(m), .session = &(m).session
#define CLIENT_REQUEST_AT(of_keyring, kind, m)                                                     \
    CLIENT_REQUEST(of_keyring, kind, m), .has_min_index = &(m).has_min_index,                      \
                                         .min_index = &(m).min_index

/* One attempt at one member. All zero until begun. */
struct client_try {
    bool begun;
    bool connected; /* the connection has become ready */
    bool fresh;     /* this attempt opened the session */
    bool retried;   /* already retried once after a lost session */
    bool sent;      /* the request itself was sent */
    bool finished;  /* finished, with the result in `error` */
    enum err error;
    unsigned member;
    unsigned followers;       /* calls that travel with it, and add to the member's load */
    struct client_conn *conn; /* NULL until a connection is chosen */
    uint64_t deadline_ms;     /* deadline of the current wait, or 0 */
    uint64_t sent_us;
    struct client_slot slot; /* last request sent, possibly a session open or close */
    struct client_session session;
    struct client_channel *channel; /* STC channel that carried the request, or NULL */
    struct stc_expected expected;
};

#define CLIENT_KEPT_TEXT 512u

/* The fields of the common path are adjacent, because a queue holds many calls. */
struct client_call {
    struct client_waiter waiter; /* first, so that a waiter converts to its call */
    struct ringkeep_client *client;
    struct client_request *request;
    uint64_t deadline_ms;
    uint64_t op;          /* number of the first request, for debug output */
    uint64_t wake_ms;     /* time of the next step, unless notified earlier */
    bool packed;          /* sent together with other calls */
    bool has_abandoned;   /* an abandoned attempt may still be executed */
    bool lost;            /* the last request was sent and brought no reply */
    bool outcome_unknown; /* a write may have been carried out */

    struct client_seeking seeking;
    struct client_combining combining;
    struct client_login_use login;
    struct client_authorization_use authorization;
    struct client_reseal_use reseal;
    struct client_try first;
    uint64_t second_at_ms;    /* when to hedge; UINT64_MAX disables hedging */
    struct client_try second; /* the hedged attempt */
    uint64_t second_ms;       /* timeout of one hedged attempt */
    uint64_t hedge_tried;     /* members to skip in this round of hedging */
    unsigned rounds;          /* completed rounds of hedging */

    uint64_t tried;       /* members tried in this round */
    uint64_t avoid;       /* members skipped while others are left */
    bool retryable;       /* an error of this round was transient */
    enum err kept;        /* the most informative error */
    char *kept_text;      /* optional buffer of CLIENT_KEPT_TEXT bytes for that error's text */
    bool kept_cause;      /* kept_text states the cause, not only advice */
    bool unanswered;      /* a member was unreachable or timed out */
    bool only_tls;        /* every failure so far was ERR_TLS */
    uint64_t retry_at_ms; /* when the next round starts */
    unsigned pause_ms, failed;
    unsigned redials;        /* reconnections through a load balancer in this round */
    uint64_t inactive_login; /* serial of a login that a member refused as not activated */
    bool epoch_changed;      /* already restarted once after a recovery epoch change */
};

/* -- blocking calls, without the client's lock -- */
/* Runs a request with retries and failover, and blocks until it has ended. */
enum err client_call_run(struct ringkeep_client *c, struct client_request *r) MUST_USE;
/* Whether the last request of this thread that failed went to c, and failed with e. */
bool client_call_failed_last(const struct ringkeep_client *c, enum err e);
/* Returns what this thread has written to any keyring since it last asked. */
enum client_written { CLIENT_WROTE_NOTHING, CLIENT_MAY_HAVE_WRITTEN, CLIENT_WROTE };
enum client_written client_call_take_written(void);
/* Like client_call_run, but drops the reply and returns only the error. */
enum err client_call_run_discard(struct ringkeep_client *c, struct client_request *r) MUST_USE;
/* Sends another request to the current attempt's member, from an attempt or prepare callback. */
enum err client_call_ask(struct client_call *call, struct client_request *r) MUST_USE;
/* Like client_call_ask, for a message that needs no session. Sets *out if a reply arrived. */
enum err client_call_exchange(struct client_call *call,
                              unsigned type,
                              const void *message,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out) MUST_USE;
/* Closes the connection because the attempt's member violated the protocol. */
void client_call_break(struct client_call *call);
/* Connects *out to a member other than the current attempt's, for client_call_exchange. End it with
 * client_call_leave. Returns ERR_NOTFOUND if no other member can be reached. */
enum err client_call_other(struct client_call *call,
                           uint64_t *tried,
                           struct client_call *out) MUST_USE;
void client_call_leave(struct client_call *other);
/* Returns the highest log index that this client has seen. */
uint64_t client_call_index(struct ringkeep_client *c);
/* Whether the client has just found that no member which it reaches has a majority. */
bool client_call_lacks_majority(struct ringkeep_client *c);

/* -- with the client's lock ---------------------------------------------------------------- */
/* Starts a call. Its waiter needs a sleeper, and both attempts must be zero, as after any call. */
void client_call_begin(struct client_call *call,
                       struct ringkeep_client *c,
                       struct client_request *r);
/* Advances the call. Returns CLIENT_WAITS while it is pending, and then its result. */
enum err client_call_step(struct client_call *call) MUST_USE;
/* One step for a caller that drives many calls. Also resets the timer and consumes notifications.
 */
enum err client_call_poll(struct client_call *call) MUST_USE;
void client_call_cancel(struct client_call *call);
/* Starts background work that no call should wait for: probing a member that is down, and opening a
 * spare connection. */
void client_call_probe_members(struct ringkeep_client *c);
/* Records a reply's index, recovery epoch and map epoch. */
void client_call_note(struct ringkeep_client *c,
                      unsigned member,
                      const struct Ringkeep__Reply *reply);
/* Copy the thread's text for error `e` into the call, and back. */
void client_call_keep_text(struct client_call *call, enum err e);
void client_call_restore_text(const struct client_call *call);
/* True for transient errors, which a retry here or at another member may resolve. */
bool client_call_is_retryable(enum err e);
/* Updates the member's health from a reply or its absence. */
void client_call_evaluate_member(struct ringkeep_client *c, unsigned member, enum err e);

#endif
