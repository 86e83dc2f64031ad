/* SPDX-License-Identifier: Apache-2.0 */
/* The log as members use it together: a write, a barrier or a read index at any of them, what a
 * member may do without asking, and what they ask each other for that. Loop thread. */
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
void forward_kick(struct cluster *c); /* another member may lead: those that wait are tried */
void forward_stop(struct cluster *c); /* after c->stopped is set, as all below */
/* cluster_propose and cluster_barrier on the loop, as the like of them below. */
enum err forward_propose(struct cluster *c,
                         struct bytes command,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;
enum err forward_barrier(struct cluster *c,
                         unsigned timeout_ms,
                         replica_index_cb cb,
                         void *arg) MUST_USE;
/* The cluster's own command, with a request id of its own: safe to repeat. */
enum err forward_command(struct cluster *c,
                         unsigned field,
                         const void *op_message,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;
/* A read index, asked for once; reads.c shares them. */
enum err forward_read(struct cluster *c,
                      unsigned timeout_ms,
                      replica_index_cb cb,
                      void *arg) MUST_USE;

/* -- what this member shows: visible.c ---------------------------------------------------- */

struct later;
struct visible {
    struct later *reported, **reported_end; /* answered, to be told */
    LIST_HEAD(later_list, later) waiting;   /* the replica has them */
    uv_timer_t timer;
};
void visible_init(struct cluster *c);
void visible_stop(struct cluster *c);
/* cluster_wait_visible. */
enum err visible_wait(struct cluster *c,
                      uint64_t index,
                      unsigned timeout_ms,
                      replica_index_cb cb,
                      void *arg) MUST_USE;

/* -- read indexes: reads.c ----------------------------------------------------------------- */

struct reads_batch;
struct shared_reads {
    struct waiters asking;
    LIST_HEAD(reads_batch_list, reads_batch) under_way;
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
/* replica_options.ask_term. */
void reads_ask_term(void *arg, uint64_t raft_id, uint64_t round);

/* -- what others ask of us: answer.c --------------------------------------------------------- */

/* A member's PEER_PROPOSE, PEER_BARRIER, PEER_READ_INDEX or PEER_SHOW at our door. */
void answer_log(struct guest *g, const struct frame *f);
/* A leader's PEER_TERM. */
void answer_term(struct guest *g, const struct frame *f);

/* -- how old our state is: contact.c ------------------------------------------------------ */

struct contact {
    bool asking, heard;                  /* heard: since this start */
    uint64_t next_ms, asked_ms, boot_ms; /* boot_ms: of the question that was confirmed last */
    uint64_t wall_s;                     /* the same as a date, kept; 0: never */
};
void contact_open(struct cluster *c);
void contact_tick(struct cluster *c, uint64_t now_ms);
/* Seconds; UINT64_MAX: never confirmed. */
uint64_t contact_stale_s(const struct contact *t, const struct clock *clock);

/* -- leases for strict keyrings: use_lease.c ----------------------------------------------- */

struct settling;
struct leasing {
    struct use_lease lease;
    bool asking;
    uint64_t asked_ms, index; /* of the question under way */
    uint64_t renewals;
    struct settling *first; /* commands that are waited for */
    unsigned settling;
};
bool leasing_covers(struct cluster *c, unsigned strict, uint64_t shown);
void leasing_renew(struct cluster *c); /* unless that is under way */
enum err leasing_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg) MUST_USE;
void leasing_stop(struct cluster *c);
/* The directory changes: who is no longer among those that are asked? */
void leasing_sync(struct cluster *c, const struct directory *before, const struct directory *now);

struct log_state {
    struct forward forward;
    struct visible visible;
    struct shared_reads reads;
    struct contact contact;
    struct leasing leasing;
};

#endif
