/* SPDX-License-Identifier: Apache-2.0 */
/* Callers on a loop of their own (cluster_options.callers): the cluster's loop then has a
 * thread to itself, and no turn of theirs, however long, holds up a heartbeat or a vote.
 *
 * Nothing is shared but what is here. Letters go both ways (base/mailbox.h): questions to
 * the cluster and their answers (calls.c), the cluster's questions to the core and its news
 * (outside.c). What callers only look at, the cluster's loop publishes (known.c).
 *
 * "Outside" is who is on another thread than the cluster's loop, while that runs; all other
 * callers, as in unit tests and in the cluster itself, call directly. */
#ifndef RINGKEEP_CLUSTER_OUTSIDE_H
#define RINGKEEP_CLUSTER_OUTSIDE_H

#include <stdatomic.h>

#include "base/mailbox.h"
#include "cluster/cluster.h"
#include "cluster/join/internal.h"

/* Callers whose loop has not turned for so long are away: their member serves nobody. */
#define OUTSIDE_AWAY_MS ((uint64_t)2 * LIMIT_CORE_AWAY_MS)

/* -- who asks, and what callers know: known.c ---------------------------------------------- */

/* Is this another thread than the running cluster's? */
bool outside_asks(const struct cluster *c);
/* This thread is the cluster's from now on; NULL: it is no longer. */
void outside_enter(const struct cluster *c);

/* As of the end of the last turn. */
struct known_now {
    bool member, divergence, left;
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE], member_id[ID_SIZE];
    struct replica_status replica;
    struct contact contact;
    struct use_lease lease;
    bool non_voting;
    uint64_t renewals;
};
/* What takes longer to put together: now and then, and before an answer that may be about
 * it. The map's epoch comes with the members that it counts. */
struct known_rest {
    bool has_state, settled;
    uint32_t version;
    uint64_t map_epoch;
    unsigned count;
    struct cluster_member members[LIMIT_MEMBERS];
    struct cluster_transfer transfer;
    struct scrub scrub, last_scrub;
};
struct known {
    pthread_mutex_t lock; /* around copies alone */
    struct known_now now; /* under lock, as the next */
    struct known_rest rest;
    _Atomic uint64_t now_number, rest_number;

    /* The cluster's thread. */
    struct known_now next_now;
    struct known_rest next_rest;
    uint64_t rest_ms;

    /* The callers' thread. */
    struct known_now seen_now;
    struct known_rest seen_rest;
    uint64_t seen_now_number, seen_rest_number;
};
/* At the end of a turn. whole: the rest, too, whatever its age. */
void known_publish(struct cluster *c, bool whole);
/* As published, or, for who is not outside, as it is. Until the next call. */
const struct known_now *known_now(const struct cluster *c);
const struct known_rest *known_rest(const struct cluster *c);

/* -- the two threads: outside.c -------------------------------------------------------------- */

/* Something that is told once, however often it happens until it is heard. */
struct news {
    struct message message;
    struct cluster *c;
    atomic_bool under_way;
    void (*report)(struct cluster *c);
};

struct outside {
    pthread_t thread;
    bool running; /* changed by the callers' thread while there is no other */
    struct mailbox in, out;
    struct known known;

    /* The cluster's thread. */
    uv_prepare_t turn;
    struct message *said, **said_end; /* in this turn: they leave together */
    bool whole;                       /* one of them may be about known_rest */
    _Atomic uint64_t applied;
    struct news on_change, on_authorized, on_applied;

    /* The callers' thread. */
    struct cluster_options theirs; /* as they were given */
    uv_check_t check;
    uv_timer_t pulse;
    unsigned calls;
    struct news renew;

    /* Their core, as of their last turn. */
    struct cluster_core core;
    atomic_bool authorized, healthy;
    _Atomic uint64_t policies, turned_ms;
    _Atomic uint32_t audit_classes;
    _Atomic uint32_t abilities;
};

/* Last in cluster_open, where there are callers on another loop. */
enum err outside_open(struct cluster *c) MUST_USE;
/* From now on the cluster's loop runs on its own thread. */
enum err outside_start(struct cluster *c) MUST_USE;
/* For the callers' thread: work runs on the cluster's and is waited for. What it leads to,
 * not what takes long. */
void outside_run(struct cluster *c, void (*work)(void *arg), void *arg);
/* On the cluster's thread: opened on the callers' after this turn. */
void outside_notify(struct cluster *c, struct message *l);
/* `stop` runs on the cluster's thread, which has ended afterwards; all that was asked is
 * answered. */
void outside_stop(struct cluster *c, void (*stop)(struct cluster *c));

#endif
