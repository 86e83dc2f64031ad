/* SPDX-License-Identifier: Apache-2.0 */
/* One call of the library: once through all members, and again while the deadline lasts for
 * errors that may pass. It is a small state machine: client_call_step goes as far as it can
 * without waiting. Both a thread that waits (client_call_run) and a queue's poll
 * (client/queue.c) go on with it when it is told of an answer, or its time has come.
 *
 * It may ask many times, so what must stay the same (request id, base index, object id) is
 * chosen before. */
#ifndef RINGKEEP_CLIENT_LINK_CALL_H
#define RINGKEEP_CLIENT_LINK_CALL_H

#include <protobuf-c/protobuf-c.h>

#include "client/link/state.h"

struct client_call;
typedef enum err (*client_attempt_cb)(struct client_call *call, void *arg);

/* What is asked, and what came of it. The pointers name the fields of `message` that a try fills.
 */
struct client_request {
    const uint8_t *keyring_id; /* under whose session; NULL: none */
    const void *message;
    unsigned type;             /* 0: nothing is asked, the session is opened for those who follow */
    bool repeatable;           /* may be asked of two members: the answer depends on nothing else */
    bool changes;              /* as a write: a lost reply leaves it in doubt */
    client_attempt_cb attempt; /* instead of all that: what a thread does at each member; waits */
    struct message_arena *arena; /* of the reply; the caller drops it */
    struct Ringkeep__Reply *reply;
    uint64_t serial;               /* of the login that the last try was made under; 0 public */
    struct Ringkeep__Write *write; /* of a write, else NULL; kept over retries */

    uint64_t *session;
    protobuf_c_boolean *has_min_index; /* NULL: the message has none */
    uint64_t *min_index;
    client_attempt_cb prepare; /* before the request, at the same member, each time; waits */
    void *arg;                 /* of attempt and prepare */
    uint64_t request_ms;       /* longest wait for one answer; 0: up to the deadline of the call */
    uint64_t whole_ms;         /* the call may take at least so long; 0: as others */
    uint64_t most_ms;          /* and at most; 0: as others */
    uint64_t never;            /* members that are not asked */
    unsigned sent;             /* to so many members, or so many times */
    bool rebased;              /* its base was chosen anew after the history was cut */
};

/* Of a message under a session, and of one that has a least index besides. */
#define CLIENT_REQUEST(of_keyring, kind, m)                                                        \
    .keyring_id = (of_keyring), .type = FRAME_##kind, .message = &(m), .session = &(m).session
#define CLIENT_REQUEST_AT(of_keyring, kind, m)                                                     \
    CLIENT_REQUEST(of_keyring, kind, m), .has_min_index = &(m).has_min_index,                      \
                                         .min_index = &(m).min_index

/* One member's turn with a request. Zero, or begun. */
struct client_try {
    bool begun;
    bool connected; /* its connection was ready */
    bool fresh;     /* it opened the session */
    bool again;     /* the member refused that, and it asks once more */
    bool asked;     /* the request itself */
    bool over;      /* with this error: */
    enum err error;
    unsigned member;
    struct client_conn *conn; /* NULL: none yet */
    uint64_t by_ms;           /* until then it waits for what it waits for; 0: not said */
    uint64_t asked_us;
    struct client_slot slot; /* what was asked last: the request, or what it needs first */
    struct client_session session;
};

/* What the usual way needs stands together: a queue has many of these. */
struct client_call {
    struct client_waiter waiter; /* first: whoever is told leads here */
    struct ringkeep_client *client;
    struct client_request *request;
    uint64_t deadline_ms;
    uint64_t op;        /* number of its first request; each has its own */
    uint64_t wake_ms;   /* nothing is to be done before, unless it is told */
    bool packed;        /* it leaves together with others */
    bool owing;         /* a try was given up and may still be carried out */
    bool lost;          /* the last request was sent and brought no reply */
    bool in_divergence; /* a write may have been carried out */

    struct client_try first;
    uint64_t second_at_ms;    /* a second try begins then; UINT64_MAX: never, */
    struct client_try second; /* beside a first one that is long in answering, */
    uint64_t second_ms;       /* and has so long before the next */
    uint64_t beside;          /* members that had one, */
    unsigned rounds;          /* and rounds through all of them */

    uint64_t tried;    /* the walk: members of this round, */
    uint64_t avoid;    /* those that are passed over while others are left, */
    bool may_pass;     /* whether an error of it may, */
    enum err kept;     /* the one that says most, */
    uint64_t again_ms; /* and when the next begins */
    unsigned pause_ms, failed;
    bool history_cut; /* went on once after another incarnation */
};

/* -- for a thread -------------------------------------------------------------------- */
/* Until the call has ended. */
enum err client_call_run(struct ringkeep_client *c, struct client_request *r) MUST_USE;
/* The same for one who needs no more than its error. */
enum err client_call_report(struct ringkeep_client *c, struct client_request *r) MUST_USE;
/* One more request at the attempt's member. */
enum err client_call_ask(struct client_call *call, struct client_request *r) MUST_USE;
/* The same for a message that needs no session. *out is set where a reply came. */
enum err client_call_exchange(struct client_call *call,
                              unsigned type,
                              const void *message,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out) MUST_USE;
/* The attempt's member broke a rule: ends the connection. */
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
void client_call_cancel(struct client_call *call);
/* Brings on what no call is to wait for: a look at a member that is down, a second
 * connection beside the only one. */
void client_call_probe_members(struct ringkeep_client *c);
/* What a reply says of index, incarnation and map. */
void client_call_note(struct ringkeep_client *c,
                      unsigned member,
                      const struct Ringkeep__Reply *reply);
/* True for errors that another try, here or at another member, may undo. */
bool client_call_may_pass(enum err e);
/* What an answer, or none, says of the member. */
void client_call_evaluate_member(struct ringkeep_client *c, unsigned member, enum err e);

#endif
