/* SPDX-License-Identifier: Apache-2.0 */
/* The internals of a replica, which replica.c wires together and fsm.c feeds. A started replica is
 * never freed, since libraft, its loop handles and the executor point into it. */
#ifndef RINGKEEP_RAFT_GLUE_INTERNAL_H
#define RINGKEEP_RAFT_GLUE_INTERNAL_H

#include <raft.h>
#include <uv.h>

#include "raft-glue/applier.h"
#include "raft-glue/change.h"
#include "raft-glue/workarounds/workarounds.h"
#include "raft-glue/handover.h"
#include "raft-glue/proposals.h"
#include "raft-glue/reads.h"
#include "raft-glue/replica.h"
#include "raft-glue/snapshots.h"
#include "raft-glue/transport.h"
#include "raft-glue/waiters.h"

/* A replica's storage, network and randomness: raft_uv and the kernel, or a simulator. `open` fills
 * in the raft_io, which is never closed. */
struct replica_io {
    enum err (*open)(void *impl, struct raft_io *io);
    void *impl;
    const struct random_source *random;
};

struct replica {
    struct replica_options options;
    char address[LIMIT_ADDRESS], raft_dir[STORE_DIR];
    struct transport transport;
    struct workarounds workarounds;                      /* holds the raft_io */
    int (*set_term)(struct raft_io *io, raft_term term); /* the workarounds' own methods */
    int (*set_vote)(struct raft_io *io, raft_id id);
    struct raft_fsm fsm;
    struct raft raft;
    struct applier *applier; /* NULL until replica_start */
    struct proposals proposals;
    struct barriers barriers;
    struct reads reads;
    struct waiters readers; /* pending calls of replica_wait_visible */
    struct change change;
    struct handover handover;
    struct snapshots snapshots;
    uv_timer_t submit_timer;  /* zero delay: submits what this loop iteration queued */
    uv_timer_t reader_timer;  /* the readers' next deadline */
    uint32_t version;         /* lower bound of the cluster version; never decreases */
    uint64_t reported_commit; /* the last commit index for which heartbeats were sent */
    uint64_t rollback_ms;     /* earliest next save of the rollback detection state */
    uint64_t role_term;
    enum replica_role role;
    bool ready;
    bool full;            /* refuses entries (replica_take_entries) */
    enum err refusal;     /* error for all proposals (replica_refuse) */
    uint64_t stuck_index; /* command that hit a damaged row, or 0 */
    bool started, stopped;
};

_Noreturn void replica_die(struct replica *r, const char *reason);
/* Load, save and update the rollback detection state (replica_rollback.c). Called from
 * replica_open, from the libraft workarounds, and after each event, respectively. */
void replica_load_rollback(struct replica *r);
void replica_save_rollback(void *replica);
void replica_step_rollback(struct replica *r);
/* Initializes the replica's raft_fsm. The applier must be open before the first apply. */
void fsm_init(struct replica *r);
/* Queues the commands that the log itself shows to be committed. Call once, after the start. */
void fsm_replay_committed(struct replica *r);

#endif
