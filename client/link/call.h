/* SPDX-License-Identifier: Apache-2.0 */
/* One call of the library. It tries each member once, and repeats the round on transient errors
 * until the deadline. A call is a state machine: client_call_step advances as far as it can without
 * blocking. A blocked thread (client_call_run) or a queue's poll (client/queue.c) steps it again
 * when a reply arrives or its timer expires.
 *
 * A request may be sent many times, so values that must not change (request id, base index, object
 * id) are chosen beforehand. */
#ifndef RINGKEEP_CLIENT_LINK_CALL_H
#define RINGKEEP_CLIENT_LINK_CALL_H

#include <protobuf-c/protobuf-c.h>

#include "client/link/state.h"
#include "client/stc/plan.h"

struct client_call;
typedef enum err (*client_attempt_cb)(struct client_call *call, void *arg);

/* A request and its result. The pointers refer to fields of `message` that each attempt fills
 * in. */
struct client_request {
    const uint8_t *keyring_id; /* under whose session; NULL: none */
    const void *message;
    unsigned type;               /* 0: only opens the session for later requests */
    bool repeatable;             /* may be hedged: any member gives the same result */
    bool changes;                /* like a write: if the reply is lost, the outcome is unknown */
    client_attempt_cb attempt;   /* replaces the above: a blocking action at each member */
    struct message_arena *arena; /* of the reply; the caller drops it */
    struct Ringkeep__Reply *reply;
    uint64_t serial;               /* login of the last attempt; 0: public */
    struct Ringkeep__Write *write; /* of a write, else NULL; kept over retries */

    uint64_t *session;
    protobuf_c_boolean *has_min_index; /* NULL: the message has none */
    uint64_t *min_index;
    client_attempt_cb prepare; /* blocking step before each attempt, at the same member */
    void *arg;                 /* of attempt and prepare */
    uint64_t request_ms;       /* longest wait for one answer; 0: up to the deadline of the call */
    uint64_t whole_ms;         /* minimum timeout of the call; 0: the default */
    uint64_t most_ms;          /* maximum timeout; 0: the default */
    uint64_t never;            /* members that are not asked */
    unsigned sent;             /* how many times it was sent */
    bool rebased;              /* got a new base index after a recovery epoch change */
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
    bool connected; /* its connection was ready */
    bool fresh;     /* it opened the session */
    bool again;     /* the member refused that; one retry */
    bool asked;     /* the request itself was sent */
    bool over;      /* with this error: */
    enum err error;
    unsigned member;
    struct client_conn *conn; /* NULL: none yet */
    uint64_t by_ms;           /* deadline of the current wait; 0: not set */
    uint64_t asked_us;
    struct client_slot slot; /* last sent: the request or a prerequisite */
    struct client_session session;
    struct client_channel *channel; /* through which the slot was sent, or NULL */
    struct stc_expected expected;
};

/* The fields of the common path are adjacent, because a queue holds many calls. */
struct client_call {
    struct client_waiter waiter; /* first, so that a waiter converts to its call */
    struct ringkeep_client *client;
    struct client_request *request;
    uint64_t deadline_ms;
    uint64_t op;          /* number of its first request; each has its own */
    uint64_t wake_ms;     /* idle until then, unless notified */
    bool packed;          /* sent together with other calls */
    bool owing;           /* an abandoned attempt may still be executed */
    bool lost;            /* the last request was sent and brought no reply */
    bool outcome_unknown; /* a write may have been carried out */

    struct client_try first;
    uint64_t second_at_ms;    /* when to hedge; UINT64_MAX: never */
    struct client_try second; /* the hedged attempt */
    uint64_t second_ms;       /* its time before the next one starts */
    uint64_t beside;          /* members that received a hedged attempt */
    unsigned rounds;          /* rounds of hedging through all of them */

    uint64_t tried;    /* members tried in this round */
    uint64_t avoid;    /* members skipped while others are left */
    bool may_pass;     /* an error of this round was transient */
    enum err kept;     /* the most informative error */
    char *kept_text;   /* its text, with KEPT_TEXT bytes of space; may be NULL */
    bool kept_cause;   /* that text states the cause, not only advice */
    uint64_t again_ms; /* when the next round starts */
    unsigned pause_ms, failed;
    unsigned redials;        /* in this round, for another member at the same address */
    uint64_t inactive_login; /* serial of a login that a member refused as not activated */
    bool history_cut;        /* already continued once after a recovery epoch change */
};

/* -- for a thread -------------------------------------------------------------------- */
/* Blocks until the call has ended. */
enum err client_call_run(struct ringkeep_client *c, struct client_request *r) MUST_USE;
/* The same for a caller that needs only the error. */
enum err client_call_report(struct ringkeep_client *c, struct client_request *r) MUST_USE;
/* One more request at the attempt's member. */
enum err client_call_ask(struct client_call *call, struct client_request *r) MUST_USE;
/* The same for a message that needs no session. *out is set where a reply came. */
enum err client_call_exchange(struct client_call *call,
                              unsigned type,
                              const void *message,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out) MUST_USE;
/* Closes the connection because the attempt's member violated the protocol. */
void client_call_break(struct client_call *call);
/* A call at another member than the attempt's, for client_call_exchange; ends with
 * client_call_leave. ERR_NOTFOUND: no other. */
enum err client_call_other(struct client_call *call,
                           uint64_t *tried,
                           struct client_call *out) MUST_USE;
void client_call_leave(struct client_call *other);
/* The highest index seen. */
uint64_t client_call_index(struct ringkeep_client *c);

/* -- with the client's lock ---------------------------------------------------------------- */
/* The call's waiter has a sleeper; its tries are zero, and are so again at its end. */
void client_call_begin(struct client_call *call,
                       struct ringkeep_client *c,
                       struct client_request *r);
/* CLIENT_WAITS, or how the call ended. */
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
/* True for transient errors, which a retry here or at another member may resolve. */
bool client_call_may_pass(enum err e);
/* Updates the member's health from a reply or its absence. */
void client_call_evaluate_member(struct ringkeep_client *c, unsigned member, enum err e);

#endif
