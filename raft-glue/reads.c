/* SPDX-License-Identifier: Apache-2.0 */
/* Obtains read indexes for linearizable reads, by confirming leadership with a majority or by
 * committing a barrier. */
#include "raft-glue/reads.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mutant.h"
#include "raft-glue/workarounds/libraft.h"

/* -- rounds ----------------------------------------------------------------------------- */

void reads_init(struct reads *r)
{
    *r = (struct reads){ 0 };
    waiters_init(&r->queued);
    waiters_init(&r->in_flight);
}

enum err reads_ask(struct reads *r, replica_index_cb cb, void *arg)
{
    if (r->queued.count + r->in_flight.count >= LIMIT_INDEX_WAITERS) {
        return ERR_BUSY;
    }
    struct waiters *round;
    if (mutant(join_round) && r->in_flight.count > 0) {
        round = &r->in_flight;
    } else {
        round = &r->queued;
    }
    return waiters_add(round, 0, UINT64_MAX, cb, arg);
}

static void list_voters(struct reads *r, const struct raft *raft)
{
    const struct raft_configuration *c = libraft_configuration(raft);
    r->voters = 0;
    memset(r->reported, 0, sizeof r->reported);
    for (unsigned i = 0; i < c->n; i++) {
        if (c->servers[i].role == RAFT_VOTER) {
            assert(r->voters < LIMIT_MEMBERS);
            r->voter[r->voters++] = c->servers[i].id;
        }
    }
}

bool reads_begin(struct reads *r, const struct raft *raft, uint64_t deadline_ms)
{
    if (r->queued.count == 0 || r->in_flight.count > 0) {
        return false;
    }
    waiters_move(&r->queued, &r->in_flight);
    list_voters(r, raft);
    r->round++;
    r->term = libraft_term(raft);
    r->index = libraft_commit_index(raft);
    r->deadline_ms = deadline_ms;
    r->overruled = false;
    reads_reported(r, libraft_id(raft), r->round, libraft_term(raft));
    return true;
}

void reads_reported(struct reads *r, raft_id voter, uint64_t round, uint64_t term)
{
    if ((round != r->round && !mutant(old_answer)) || r->in_flight.count == 0) {
        return;
    }
    for (unsigned i = 0; i < r->voters; i++) {
        if (r->voter[i] == voter) {
            r->reported[i] = r->reported[i] || term == r->term;
            r->overruled = r->overruled || term > r->term;
        }
    }
}

static bool is_confirmed(const struct reads *r)
{
    unsigned reported = 0;
    for (unsigned i = 0; i < r->voters; i++) {
        if (r->reported[i]) {
            reported++;
        }
    }
    return reported > r->voters / 2 || mutant(leader_alone);
}

static void finish(struct waiters *w, enum err e, uint64_t index)
{
    if (w->count > 0) {
        waiters_finish(w, e, index);
    }
}

void reads_step(struct reads *r, const struct raft *raft, bool leads, bool settled, uint64_t now_ms)
{
    if (!leads) {
        finish(&r->queued, ERR_NOT_LEADER, 0);
    }
    if (r->in_flight.count == 0) {
        return;
    }
    if (!leads || !settled || r->overruled || libraft_term(raft) != r->term) {
        finish(&r->in_flight, ERR_NOT_LEADER, 0);
    } else if (is_confirmed(r)) {
        finish(&r->in_flight, ERR_OK, r->index);
    } else if (now_ms >= r->deadline_ms) {
        finish(&r->in_flight, ERR_NO_QUORUM, 0);
    }
}

/* -- barriers --------------------------------------------------------------------------- */

struct barriers_shared {
    struct raft_barrier req;
    struct barriers_shared *next;
    struct barriers *barriers;
    struct waiters readers;
    uint64_t index;
    enum err error;
};

void barriers_init(struct barriers *b)
{
    *b = (struct barriers){ 0 };
    waiters_init(&b->queued);
    b->done_end = &b->done;
}

enum err barriers_ask(struct barriers *b, replica_index_cb cb, void *arg)
{
    if (b->in_flight + b->queued.count >= LIMIT_INDEX_WAITERS) {
        return ERR_BUSY;
    }
    return waiters_add(&b->queued, 0, UINT64_MAX, cb, arg);
}

static void on_barrier(struct raft_barrier *req, int status)
{
    struct barriers_shared *s = req->data;
    struct barriers *b = s->barriers;
    if (status == 0) {
        s->error = ERR_OK;
    } else {
        s->error = ERR_NOT_LEADER;
    }
    *b->done_end = s;
    b->done_end = &s->next;
}

enum err barriers_submit(struct barriers *b, struct raft *raft)
{
    if (b->queued.count == 0) {
        return ERR_OK;
    }
    struct barriers_shared *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        waiters_finish(&b->queued, ERR_NOMEM, 0);
        return ERR_OK;
    }
    s->req.data = s;
    s->barriers = b;
    s->index = raft_last_index(raft) + 1;
    const int rc = raft_barrier(raft, &s->req, on_barrier);
    if (rc != 0) {
        free(s);
        waiters_finish(&b->queued, rc == RAFT_NOTLEADER ? ERR_NOT_LEADER : ERR_NOMEM, 0);
        REQUIRE(rc == RAFT_NOTLEADER || rc == RAFT_NOMEM, ERR_IO);
        return ERR_OK;
    }
    if (mutant(barrier_at_append)) {
        waiters_finish(&b->queued, ERR_OK, s->index);
    }
    waiters_move(&b->queued, &s->readers);
    b->in_flight += s->readers.count;
    return ERR_OK;
}

void barriers_deliver(struct barriers *b)
{
    while (b->done != NULL) {
        struct barriers_shared *s = b->done;
        b->done = s->next;
        if (b->done == NULL) {
            b->done_end = &b->done;
        }
        b->in_flight -= s->readers.count;
        waiters_finish(&s->readers, s->error, s->error == ERR_OK ? s->index : 0);
        free(s);
    }
}
