/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when this member takes a snapshot, and whether it accepts another member's. Loop thread.
 *
 * libraft requests a snapshot only right after it has applied an entry, when the applier cannot
 * have finished with it. So a snapshot covers only what the store has committed, and writes go on.
 *
 * If no such request comes in time, or the log nears its limit, the replica pauses: a leader holds
 * its proposals, and a follower accepts no entries and no higher commit index. The applier commits,
 * and then libraft is prompted to make its request: on a leader by a barrier, and on a follower by
 * applying the last entry again (docs/internals/replication.md 5; workarounds.c). */
#ifndef RINGKEEP_RAFT_GLUE_SNAPSHOTS_H
#define RINGKEEP_RAFT_GLUE_SNAPSHOTS_H

#include <raft.h>

#include "raft-glue/workarounds/workarounds.h"
#include "raft-glue/replica.h"

/* The total payload size of the entries that libraft keeps in memory. */
struct log_size {
    raft_index offset, last;
    uint64_t truncations;
    size_t bytes;
    size_t weight; /* like `bytes`, but rollover batches count more; triggers snapshots */
};

struct snapshots {
    unsigned threshold, trailing; /* entries between snapshots, and entries kept after one */
    size_t log_bytes;             /* limit on the log's size */
    struct log_size size;
    uint64_t overdue_ms;     /* when the replica pauses for a due snapshot; 0: none is due */
    uint64_t retry_ms;       /* next attempt after libraft took no snapshot */
    uint64_t lease_check_ms; /* next check after a transfer lease was found */
    raft_term barrier_term;  /* term of the pending snapshot barrier, or 0 */
    bool barrier_done;       /* the snapshot barrier completed in this event */
    bool held;               /* the leader holds back its proposals */
    bool fetching;           /* the owner is fetching another member's state */
    uint64_t needs;          /* state index of the snapshot that was last loaded or installed */
    uint64_t fetch_at_ms, fetches;
    unsigned pause_ms; /* backoff after a failed fetch */
};

void snapshots_init(struct replica *r);
/* Updates the log's size: adds the new entries, or recounts all if it was truncated at either
 * end. */
void snapshots_measure(struct replica *r);
/* The `due` callback of struct workarounds. */
enum workarounds_due snapshots_due(void *arg);
/* Call after each event. Drives an overdue snapshot: holds proposals, flushes, adds a barrier. */
void snapshots_step(struct replica *r);
/* Whether the log has reached its size limit. Until a snapshot truncates it, a leader returns
 * ERR_BUSY and a follower drops entries. */
bool snapshots_log_is_full(const struct replica *r);
/* The snapshot callback of raft_fsm. RAFT_BUSY, RAFT_NOMEM. */
int snapshots_take(struct replica *r, struct raft_buffer **bufs, unsigned *count);
/* The `admits` and `matches_store` callbacks of struct workarounds. */
bool snapshots_admit(void *arg, const struct raft_install_snapshot *s, raft_id from);
bool snapshots_match_store(void *arg,
                           const struct raft_buffer *manifest,
                           char *text,
                           size_t text_size);

#endif
