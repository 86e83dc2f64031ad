/* SPDX-License-Identifier: Apache-2.0 */
/* The state machine that libraft calls, which passes copies of committed commands to the applier.
 * It runs on the loop thread inside libraft, so it invokes no callbacks.
 *
 * apply always returns zero, because an error would make libraft stop the whole cluster. libraft
 * does not pass the index, so it is computed as last_applied + 1 and checked against the one in the
 * payload. Snapshots are only manifests (snapshots.h). */
#include <stdio.h>

#include "base/mutant.h"
#include "raft-glue/internal.h"
#include "raft-glue/workarounds/payload.h"

static void add_command(struct replica *r, uint64_t index, const struct raft_buffer *buf)
{
    struct bytes command;
    uint64_t carried;
    if (mutant_workaround(WORKAROUND_INDEX_APPLY)) {
        carried = get_u64(buf->base);
    } else {
        carried = index;
    }
    if (payload_read(bytes_of(buf->base, buf->len), carried, &command) != ERR_OK) {
        (void)workarounds_act(&r->workarounds, WORKAROUND_INDEX_APPLY);
        char reason[96];
        (void)snprintf(reason, sizeof(reason), "raft: entry %llu contains a different index",
                       (unsigned long long)index);
        replica_die(r, reason);
    }
    const struct raft_entry *e = workarounds_entry(&r->raft, index);
    bool mine = e != NULL && proposals_committed(&r->proposals, index, e->term);
    if (mine && mutant(answer_at_commit)) {
        const struct outcome done = { .index = index };
        proposals_outcome(&r->proposals, index, &done);
        mine = false;
    }
    if (mutant(no_marker)) {
        applier_mark(r->applier, index);
    }
    if (applier_add(r->applier, index, command, mine) != ERR_OK) {
        replica_die(r, "raft: no memory for the applier's queue");
    }
}

static int apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
    struct replica *r = fsm->data;
    *result = NULL;
    add_command(r, raft_last_applied(&r->raft) + 1, buf);
    return 0;
}

/* libraft forgets its commit index at a restart. But a configuration is appended only after the
 * previous one has committed, so the log is committed up to the last but one. That part holds every
 * voter's key, which this member may need before any leader can be elected. */
void fsm_replay_committed(struct replica *r)
{
    const uint64_t committed = r->workarounds.change_before;
    if (applier_is_held(r->applier)) {
        return;
    }
    for (uint64_t index = raft_last_applied(&r->raft) + 1; index <= committed; index++) {
        const struct raft_entry *e = workarounds_entry(&r->raft, index);
        if (e != NULL && e->type == RAFT_COMMAND) {
            add_command(r, index, &e->buf);
        }
    }
    applier_mark(r->applier, committed);
}

static int snapshot(struct raft_fsm *fsm, struct raft_buffer **bufs, unsigned *count)
{
    return snapshots_take(fsm->data, bufs, count);
}

/* Called at startup and after a snapshot install. The store must already have reached the
 * snapshot. */
static int restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    struct replica *r = fsm->data;
    char text[256];
    if (!snapshots_match_store(r, buf, text, sizeof(text))) {
        replica_die(r, text);
    }
    raft_free(buf->base);
    return 0;
}

void fsm_init(struct replica *r)
{
    r->fsm = (struct raft_fsm){
        .version = 1, .data = r, .apply = apply, .snapshot = snapshot, .restore = restore
    };
}
