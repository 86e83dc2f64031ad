/* SPDX-License-Identifier: Apache-2.0 */
/* Supports callers on a separate event loop (cluster_options.callers). The cluster's loop then has
 * its own thread, so that slow callers cannot delay a heartbeat or a vote.
 *
 * The threads share only what is declared here. Messages travel in both directions
 * (base/mailbox.h): requests to the cluster and their answers (calls.c), and the cluster's core
 * requests and notifications (outside.c). The cluster's loop publishes snapshots for the getters
 * (known.c).
 *
 * A caller is "outside" if it is on another thread while the cluster's loop is running. All other
 * callers, such as unit tests and the cluster itself, call directly. */
#ifndef RINGKEEP_CLUSTER_CONSENSUS_THREAD_H
#define RINGKEEP_CLUSTER_CONSENSUS_THREAD_H

#include <stdatomic.h>

#include "base/mailbox.h"
#include "cluster/cluster.h"
#include "cluster/join/internal.h"
#include "cluster/limits.h"
#include "raft-glue/log_verdict.h"

/* If the callers' loop stalls for this long, the member counts as not serving. */
#define OUTSIDE_STALL_MS ((uint64_t)2 * LIMIT_CORE_AWAY_MS)

/* -- the calling thread and published snapshots: known.c -- */

/* True if the cluster's thread is running and the caller is on another thread. */
bool outside_is_caller(const struct cluster *c);
/* Marks the current thread as the cluster's. NULL clears the mark. */
void outside_enter(const struct cluster *c);

/* Published at the end of every loop iteration. */
struct known_now {
    bool member, divergence, left;
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE], member_id[ID_SIZE];
    struct replica_status replica;
    struct contact contact;
    struct use_lease lease;
    bool non_voting;
    uint64_t renewals;
};
/* Data that costs more to collect. Published periodically, and before any answer that may depend on
 * it. The map epoch is published together with the members that it describes. */
struct known_rest {
    bool has_state, settled;
    uint32_t version;
    uint64_t map_epoch;
    unsigned count;
    struct cluster_member members[LIMIT_MEMBERS];
    struct cluster_transfer transfer;
    struct scrub scrub, last_scrub;
    char log_damage[LOG_CAUSE];
};
struct known {
    pthread_mutex_t lock; /* held only while copying */
    struct known_now now; /* guarded by `lock`, as is `rest` */
    struct known_rest rest;
    _Atomic uint64_t now_number, rest_number;

    /* Used only on the cluster's thread. */
    struct known_now next_now;
    struct known_rest next_rest;
    uint64_t rest_ms;

    /* Used only on the callers' thread. */
    struct known_now seen_now;
    struct known_rest seen_rest;
    uint64_t seen_now_number, seen_rest_number;
};
/* Call at the end of a loop iteration. With `full`, also publishes known_rest, whatever its age. */
void known_publish(struct cluster *c, bool full);
/* Return the published snapshot to outside callers, and current values to others. Valid until the
 * next call. */
const struct known_now *known_now(const struct cluster *c);
const struct known_rest *known_rest(const struct cluster *c);

/* -- the two threads: outside.c -------------------------------------------------------------- */

/* A notification. Repeats are coalesced until it is delivered. */
struct notification {
    struct message message;
    struct cluster *c;
    atomic_bool pending;
    void (*report)(struct cluster *c);
};

struct outside {
    pthread_t thread;
    bool running; /* changed only while the cluster's thread is not running */
    struct mailbox in, out;
    struct known known;

    /* Owned by the cluster's thread. */
    uv_prepare_t prepare;
    struct message *outbox, **outbox_end; /* sent together at the end of this iteration */
    bool publish_full;                    /* a queued message may depend on known_rest */
    _Atomic uint64_t applied;
    struct notification on_change, on_authorized, on_applied;

    /* Owned by the callers' thread. */
    struct cluster_options caller_options; /* the options as passed to cluster_open */
    uv_check_t check;
    uv_timer_t wakeup;
    unsigned calls;
    struct notification renew;

    /* The state of the callers' core, as of their last loop iteration. */
    struct cluster_core core;
    atomic_bool authorized, healthy;
    _Atomic uint64_t policies, sampled_ms;
    _Atomic uint32_t audit_classes, audit_blocks, restarting, service;
    _Atomic uint32_t abilities;
};

/* The last step of cluster_open if the callers are on another loop. */
enum err outside_open(struct cluster *c) MUST_USE;
/* Starts the thread that runs the cluster's loop. */
enum err outside_start(struct cluster *c) MUST_USE;
/* From the callers' thread: runs `work` on the cluster's thread and waits for it. `work` should
 * start long operations, not perform them. */
void outside_run(struct cluster *c, void (*work)(void *arg), void *arg);
/* From the cluster's thread: delivers the message to the callers' thread after this iteration. */
void outside_notify(struct cluster *c, struct message *l);
/* Runs `stop` on the cluster's thread and ends that thread. All pending requests are answered. */
void outside_stop(struct cluster *c, void (*stop)(struct cluster *c));

#endif
