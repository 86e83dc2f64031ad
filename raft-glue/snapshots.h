/* SPDX-License-Identifier: Apache-2.0 */
/* When this member takes a snapshot, and whether it accepts another's. Loop thread.
 *
 * libraft asks for a snapshot only right after it applied something, when the applier cannot be
 * done with it. So once one is due the replica takes no more (a leader holds its proposals, a
 * follower its entries and its commit index), the applier commits, and then libraft is made to
 * ask: a leader by a barrier, a follower by applying its last entry once more
 * (docs/internals/replication.md 5; workarounds.c). */
#ifndef RINGKEEP_RAFT_GLUE_SNAPSHOTS_H
#define RINGKEEP_RAFT_GLUE_SNAPSHOTS_H

#include <raft.h>

#include "raft-glue/workarounds/workarounds.h"
#include "raft-glue/replica.h"

/* Bytes of the log that raft keeps in memory: the payloads of its entries. */
struct log_size {
    raft_index offset, last;
    uint64_t truncations;
    size_t bytes;
};

struct snapshots {
    unsigned threshold, trailing; /* entries */
    size_t log_bytes;             /* the bound of what the log holds */
    struct log_size size;
    uint64_t retry_ms;       /* after libraft did not take one */
    uint64_t lease_check_ms; /* after a lease was seen */
    raft_term asked;         /* the leader's barrier is in the log; its term */
    bool answered;           /* it was applied in this event */
    bool held;               /* a leader's proposals wait */
    bool fetching;           /* the owner fetches state for us */
    uint64_t fetch_at_ms, fetches;
    unsigned pause_ms; /* after a fetch that failed */
};

void snapshots_init(struct replica *r);
/* Counts what was appended to the log since, or all where it was cut at either end. */
void snapshots_measure(struct replica *r);
/* workarounds.h: due. */
enum workarounds_due snapshots_due(void *arg);
/* After each event: what a due snapshot needs next. */
void snapshots_step(struct replica *r);
/* At its bound: a leader answers ERR_BUSY, a follower drops entries, until a snapshot
 * has cut it. */
bool snapshots_log_is_full(const struct replica *r);
/* raft_fsm's. RAFT_BUSY, RAFT_NOMEM. */
int snapshots_take(struct replica *r, struct raft_buffer **bufs, unsigned *count);
/* workarounds.h: admits, fits. */
bool snapshots_admit(void *arg, const struct raft_install_snapshot *s, raft_id from);
bool snapshots_fit(void *arg, const struct raft_buffer *manifest, char *text, size_t text_size);

#endif
