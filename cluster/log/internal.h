/* SPDX-License-Identifier: Apache-2.0 */
/* Access to the Raft log from any member: writes, barriers, read indexes, the leases that allow key
 * use without asking the leader, and the peer requests behind them. Loop thread. */
#ifndef RINGKEEP_CLUSTER_LOG_INTERNAL_H
#define RINGKEEP_CLUSTER_LOG_INTERNAL_H

#include "cluster/link/internal.h"
#include "cluster/log/use_lease.h"
#include "raft-glue/waiters.h"

/* -- writes: forward.c ----------------------------------------------------------------- */

struct proposal;
struct forward {
    LIST_HEAD(proposal_list, proposal) all;
    unsigned count;
    uv_timer_t timer;
};
void forward_init(struct cluster *c);
void forward_kick(struct cluster *c); /* the leader may have changed: retries waiting requests */
void forward_stop(struct cluster *c); /* after c->stopped is set, like the other stop functions */
/* Implement cluster_propose and cluster_barrier on the loop. */
enum err forward_propose(struct cluster *c,
                         struct bytes command,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;
enum err forward_barrier(struct cluster *c,
                         unsigned timeout_ms,
                         replica_index_cb cb,
                         void *arg) MUST_USE;
/* Proposes an internal command with a generated request id, so that it is safe to retry. */
enum err forward_command(struct cluster *c,
                         unsigned field,
                         const void *op_message,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;
/* Requests one read index. reads.c shares it among callers. */
enum err forward_read(struct cluster *c,
                      unsigned timeout_ms,
                      replica_index_cb cb,
                      void *arg) MUST_USE;

/* -- waiting for an index to become visible: visible.c -- */

struct later;
struct visible {
    struct later *reported, **reported_end; /* answered; callback pending */
    LIST_HEAD(later_list, later) waiting;   /* waiting in the replica */
    uv_timer_t timer;
};
void visible_init(struct cluster *c);
void visible_stop(struct cluster *c);
/* Implements cluster_wait_visible on the loop. */
enum err visible_wait(struct cluster *c,
                      uint64_t index,
                      unsigned timeout_ms,
                      replica_index_cb cb,
                      void *arg) MUST_USE;

/* -- read indexes: reads.c ----------------------------------------------------------------- */

struct reads_batch;
struct shared_reads {
    struct waiters asking;
    LIST_HEAD(reads_batch_list, reads_batch) in_flight;
    unsigned count;
    uv_timer_t timer;
};
void reads_init_cluster(struct cluster *c);
enum err reads_index(struct cluster *c,
                     unsigned timeout_ms,
                     replica_index_cb cb,
                     void *arg) MUST_USE;
void reads_tick(struct cluster *c, uint64_t now_ms);
void reads_stop(struct cluster *c);
/* Implements replica_options.ask_term: asks a voter for its current term. */
void reads_ask_term(void *arg, uint64_t raft_id, uint64_t round);

/* -- requests from peers: answer.c -- */

/* Handles a member's PEER_PROPOSE, PEER_BARRIER, PEER_READ_INDEX or PEER_SHOW. */
void answer_log(struct guest *g, const struct frame *f);
/* Answers a leader's PEER_TERM request with this member's term. */
void answer_term(struct guest *g, const struct frame *f);

/* -- staleness of our state: contact.c -- */

struct contact {
    bool asking, heard;                  /* heard: confirmed at least once since startup */
    uint64_t next_ms, asked_ms, boot_ms; /* boot_ms: when the last confirmed request was made */
    uint64_t wall_s;                     /* wall time of the last confirmation, or 0; persisted */
    uint64_t save_ms;                    /* when wall_s is saved next */
    bool isolated;                       /* connected neither to a leader nor to a majority */
    uint64_t ticked_ms, leader_id;       /* as of the last tick */
    bool better_peer;                    /* its clients would be better off at a peer */
    /* These run only while this member does, so that a pause does not count as an attempt. */
    unsigned start_left_ms;    /* until its peers have had the time to report */
    unsigned behind_left_ms;   /* until it forgets that it has heard of a better peer */
    unsigned majority_left_ms; /* until it gives up on a confirmation */
    unsigned links_left_ms;    /* the same, while it is isolated */
};
void contact_open(struct cluster *c);
/* `stores`: this member's disk and store accept writes. */
void contact_tick(struct cluster *c, bool stores, uint64_t now_ms);
unsigned contact_current_for_ms(const struct contact *t, uint64_t boot_ms);
enum cluster_currency contact_currency(const struct contact *t, uint64_t boot_ms);
bool contact_lacks_majority(const struct contact *t, uint64_t boot_ms);
/* Seconds since a majority last confirmed our state, or UINT64_MAX if none ever has. */
uint64_t contact_stale_s(const struct contact *t, const struct clock *clock);

/* -- leases for strict keyrings: use_lease.c ----------------------------------------------- */

struct settling;
struct leasing {
    struct use_lease lease;
    bool asking;
    uint64_t asked_ms, index; /* start time and read index of the pending renewal */
    uint64_t renewals;
    struct settling *first; /* commands that are not settled yet */
    unsigned settling;
};
bool leasing_covers(struct cluster *c, unsigned strict, uint64_t view_index);
void leasing_renew(struct cluster *c); /* does nothing if a renewal is pending */
enum err leasing_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg) MUST_USE;
void leasing_stop(struct cluster *c);
/* Records when a member that may hold a lease leaves or becomes non-voting. */
void leasing_sync(struct cluster *c, const struct directory *before, const struct directory *now);

/* -- after the loss of the log or the vote: rejoin.c -- */

struct rejoin {
    bool busy;
    uint64_t leader, index; /* the member that is being asked, and its read index */
    uint64_t explain_ms;    /* when the wait is logged next, or 0 */
};
void rejoin_tick(struct cluster *c, uint64_t now_ms);

struct log_state {
    struct rejoin rejoin;
    struct forward forward;
    struct visible visible;
    struct shared_reads reads;
    struct contact contact;
    struct leasing leasing;
};

#endif
