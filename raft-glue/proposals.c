/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks proposals from submission until their outcome. libraft's own callback fires once, for the
 * first entry of a batch, and carries no outcome, so it only frees the request. */
#include "raft-glue/proposals.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mutant.h"
#include "raft-glue/limits.h"
#include "raft-glue/workarounds/payload.h"
#include "raft-glue/workarounds/libraft.h"

struct batch {
    struct raft_apply req;
    struct proposals *proposals;
};

static struct proposal *at(struct proposals *p, unsigned position)
{
    return &p->ring[(p->first + position) % LIMIT_PROPOSALS];
}

static unsigned count(const struct proposals *p)
{
    return p->handed + p->logged + p->waiting;
}

enum err proposals_open(struct proposals *p)
{
    *p = (struct proposals){ .ring = calloc(LIMIT_PROPOSALS, sizeof(struct proposal)) };
    REQUIRE(p->ring != NULL, ERR_NOMEM);
    return ERR_OK;
}

void proposals_close(struct proposals *p)
{
    free(p->ring);
    p->ring = NULL;
}

enum err proposals_add(struct proposals *p, struct bytes command, replica_outcome_cb cb, void *arg)
{
    const size_t size = payload_size(command.size);
    if (count(p) >= LIMIT_PROPOSALS || p->bytes + size > LIMIT_APPLY_QUEUE) {
        return ERR_BUSY;
    }
    uint8_t *payload = raft_malloc(size);
    if (payload == NULL) {
        return ERR_NOMEM;
    }
    payload_write(payload, command);
    *at(p, count(p)) = (struct proposal){ .cb = cb, .arg = arg, .payload = payload, .size = size };
    p->waiting++;
    p->bytes += size;
    return ERR_OK;
}

/* However small an append is, it costs each member a disk write and two messages. Proposals that
 * arrive while one is in flight are therefore batched behind it, unless it takes too long. */
bool proposals_ready(const struct proposals *p, uint64_t now_ms)
{
    const bool batching = p->batches > 0 && now_ms < p->appended_ms + LIMIT_RAFT_GATHER_MS;
    return p->waiting > 0 && p->batches < LIMIT_RAFT_BATCHES && !batching;
}

static void on_batch(struct raft_apply *req, int status, void *result)
{
    (void)status;
    (void)result;
    struct batch *b = req->data;
    b->proposals->batches--;
    free(b);
}

/* Returns how many of the waiting proposals fit into the next batch. */
static unsigned batch_count(struct proposals *p)
{
    size_t bytes = 0;
    unsigned n = 0;
    while (n < p->waiting && n < LIMIT_PROPOSAL_BATCH) {
        bytes += at(p, p->handed + p->logged + n)->size;
        if (n > 0 && bytes > LIMIT_PROPOSAL_BATCH_SIZE) {
            break;
        }
        n++;
    }
    return n;
}

static void note_logged(struct proposals *p, unsigned n, uint64_t index, uint64_t term)
{
    for (unsigned i = 0; i < n; i++) {
        struct proposal *q = at(p, p->handed + p->logged + i);
        q->payload = NULL; /* now owned by libraft */
        q->index = index + i;
        q->term = term;
    }
    p->logged += n;
    p->waiting -= n;
    p->batches++;
}

static int submit_batch(struct proposals *p, struct raft *raft)
{
    struct raft_buffer bufs[LIMIT_PROPOSAL_BATCH];
    const uint64_t index = raft_last_index(raft) + 1;
    const unsigned n = batch_count(p);
    struct batch *b = calloc(1, sizeof(*b));
    if (b == NULL) {
        return RAFT_NOTLEADER; /* makes the caller fail the batch as never proposed */
    }
    for (unsigned i = 0; i < n; i++) {
        struct proposal *q = at(p, p->handed + p->logged + i);
        payload_set_index(q->payload, index + i);
        bufs[i].base = q->payload;
        bufs[i].len = q->size;
    }
    b->req.data = b;
    b->proposals = p;
    const uint64_t term = libraft_term(raft);
    const int rc = raft_apply(raft, &b->req, bufs, n, on_batch);
    if (rc != 0) {
        free(b);
        return rc;
    }
    note_logged(p, n, index, term);
    return 0;
}

/* Fails the newest proposal. It is removed first, so that its callback sees a consistent ring. */
static void fail_last(struct proposals *p)
{
    const bool waited = p->waiting > 0;
    const bool refused = waited || mutant(lost_is_refused);
    const struct proposal q = *at(p, count(p) - 1);
    if (waited) {
        p->waiting--;
    } else if (p->logged > 0) {
        p->logged--;
    } else {
        p->handed--;
    }
    p->bytes -= q.size;
    raft_free(q.payload);
    q.cb(q.arg, refused ? ERR_NOT_LEADER : ERR_UNKNOWN_OUTCOME, NULL);
}

enum err proposals_submit(struct proposals *p, struct raft *raft, uint64_t now_ms)
{
    if (!proposals_ready(p, now_ms)) {
        return ERR_OK;
    }
    p->appended_ms = now_ms;
    while (p->waiting > 0 && p->batches < LIMIT_RAFT_BATCHES) {
        const int rc = submit_batch(p, raft);
        if (rc == RAFT_NOTLEADER) {
            for (unsigned left = p->waiting; left > 0; left--) {
                fail_last(p);
            }
            return ERR_OK;
        }
        if (rc != 0) {
            return ERR_IO;
        }
    }
    return ERR_OK;
}

bool proposals_committed(struct proposals *p, uint64_t index, uint64_t term)
{
    if (p->logged == 0) {
        return false;
    }
    const struct proposal *q = at(p, p->handed);
    if (q->index != index || (q->term != term && !mutant(answer_by_index))) {
        return false;
    }
    p->logged--;
    p->handed++;
    return true;
}

void proposals_outcome(struct proposals *p, uint64_t index, const struct outcome *outcome)
{
    if (index <= p->abandoned) {
        return;
    }
    const struct proposal q = *at(p, 0);
    assert(p->handed > 0 && q.index == index);
    p->first = (p->first + 1) % LIMIT_PROPOSALS;
    p->handed--;
    p->bytes -= q.size;
    q.cb(q.arg, ERR_OK, outcome);
}

void proposals_fail(struct proposals *p)
{
    for (unsigned left = p->logged + p->waiting; left > 0; left--) {
        fail_last(p);
    }
}

void proposals_fail_all(struct proposals *p)
{
    if (p->handed > 0) {
        p->abandoned = at(p, p->handed - 1)->index;
    }
    for (unsigned left = count(p); left > 0; left--) {
        fail_last(p);
    }
}
