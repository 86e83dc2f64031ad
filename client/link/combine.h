/* SPDX-License-Identifier: Apache-2.0 */
/* Sends calls for the same keyring and mechanism as one combined request (proto/inputs.h).
 *
 * A call whose frame is queued but not yet written is a leader, and later calls may follow it. When
 * the connection is written, the leader's frame is replaced by one with all inputs. The leader then
 * hedges, fails over and logs in again for all of them, and hands out the results when it ends.
 * Calls of a queue combine only with each other, because a queue runs only while it is polled.
 *
 * All functions require the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_COMBINE_H
#define RINGKEEP_CLIENT_LINK_COMBINE_H

#include "base/bytes.h"

struct client_call;
struct client_conn;
struct client_combined;

#define CLIENT_COMBINE_ROWS 256u

/* The client's state for a mechanism and operation with one key, or with any stored key of a
 * keyring. Its row is chosen by their hash. */
struct client_combine_row {
    struct client_call *leader; /* takes followers, or is NULL */
    uint64_t hash, until_ms;    /* for which calls `limit` holds, and how long */
    unsigned limit;             /* inputs in one request, as a member has advised */
};

/* A call's part. */
struct client_combining {
    bool wanted;   /* its next step may make it a leader or follower */
    bool mixes;    /* it may travel with calls for other keys */
    bool leads;    /* it is in its connection's list of leaders */
    bool answered; /* its leader has set `error` and the request's result */
    enum err error;
    uint64_t hash;
    struct client_call *leader;       /* set while it follows */
    struct client_call *next;         /* the connection's next leader that takes followers */
    struct client_combined *combined; /* set while it has followers; owned */
};

/* Wraps `step`, which advances a call on its own, for a request that is `combinable`. */
enum err client_combine_step(struct client_call *call,
                             enum err (*step)(struct client_call *call)) MUST_USE;
/* Completes the frames of the connection's leaders. Call it before they are encrypted. */
void client_combine_close(struct client_conn *conn);
/* Returns how many calls the call's request carries. */
unsigned client_combine_count(const struct client_call *call);
/* Separates the call's leader from all of its followers, which must be cancelled too. */
void client_combine_cancel(struct client_call *call);

#endif
