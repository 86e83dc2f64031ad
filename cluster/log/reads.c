/* SPDX-License-Identifier: Apache-2.0 */
/* Batches read indexes: all callers in one loop iteration share one request, which is sent to the
 * leader (forward.c) after they have called. Those that arrive while a request is in flight share
 * the next one. On the leader, also sends the term checks to the voters. Loop thread. */
#include <stdlib.h>

#include "cluster/log/internal.h"
#include "peer.pb-c.h"

#define BATCHES 8u /* maximum in flight; further callers wait for the next batch */
#define BATCH_MS LIMIT_REQUEST_MS
#define OVERLAP_MS 5u /* the longest wait for a batch in flight, before the next is sent */

struct reads_batch {
    struct cluster *c;
    LIST_ENTRY(reads_batch) listed;
    struct waiters readers;
};

static void on_timer(uv_timer_t *timer);

static void arm(struct cluster *c)
{
    struct shared_reads *r = &c->log->reads;
    if (r->asking.count == 0 || r->count >= BATCHES) {
        return;
    }
    if (r->count == 0) {
        (void)uv_timer_start(&r->timer, on_timer, 0, 0);
    } else if (!uv_is_active((uv_handle_t *)&r->timer)) {
        (void)uv_timer_start(&r->timer, on_timer, OVERLAP_MS, 0);
    }
}

static void list(struct reads_batch *b)
{
    struct shared_reads *r = &b->c->log->reads;
    LIST_INSERT_HEAD(&r->in_flight, b, listed);
    r->count++;
    cluster_hold(b->c);
}

/* Ends the batch and notifies its callers. */
static void end(struct reads_batch *b, enum err e, uint64_t index)
{
    struct cluster *c = b->c;
    struct waiters readers; /* moved out, because the batch is freed before the callbacks */
    LIST_REMOVE(b, listed);
    c->log->reads.count--;
    waiters_move(&b->readers, &readers);
    free(b);
    waiters_finish(&readers, e, index);
    if (!c->stopped) {
        arm(c);
    }
    cluster_release(c);
}

static void on_index(void *arg, enum err e, uint64_t index)
{
    end(arg, e, index);
}

static void on_timer(uv_timer_t *timer)
{
    struct cluster *c = timer->data;
    struct reads_batch *b = calloc(1, sizeof *b);
    if (b == NULL) {
        waiters_finish(&c->log->reads.asking, ERR_NOMEM, 0);
        return;
    }
    b->c = c;
    waiters_move(&c->log->reads.asking, &b->readers);
    list(b);
    const enum err e = forward_read(c, BATCH_MS, on_index, b);
    if (e != ERR_OK) {
        end(b, e, 0);
    }
}

enum err reads_index(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    if (c->stopped || c->replica == NULL) {
        if (c->stopped) {
            return ERR_CANCELLED;
        }
        return ERR_WRONG_STATE;
    }
    TRY(waiters_add(&c->log->reads.asking, 0, cluster_now_ms(c) + timeout_ms, cb, arg));
    arm(c);
    return ERR_OK;
}

/* -- term checks -- */

struct term_query {
    struct cluster *c;
    uint64_t raft_id, round;
};

static void on_term(void *arg, enum err e, const void *reply)
{
    const struct term_query a = *(struct term_query *)arg;
    const Ringkeep__PeerReply *r = reply;
    free(arg);
    if (e == ERR_OK && r->error == ERR_OK && r->has_term && !a.c->stopped) {
        replica_reported_term(a.c->replica, a.raft_id, a.round, r->term);
    }
    cluster_release(a.c);
}

void reads_ask_term(void *arg, uint64_t raft_id, uint64_t round)
{
    struct cluster *c = arg;
    const Ringkeep__PeerTerm m = RINGKEEP__PEER_TERM__INIT;
    struct term_query *a = malloc(sizeof *a);
    if (a == NULL) {
        return; /* the replica tolerates a lost query */
    }
    *a = (struct term_query){ c, raft_id, round };
    cluster_hold(c);
    if (peer_call(c, raft_id, FRAME_PEER_TERM, &m, c->o.election_ms, on_term, a) != ERR_OK) {
        free(a);
        cluster_release(c);
    }
}

/* -- startup and shutdown -- */

void reads_init_cluster(struct cluster *c)
{
    waiters_init(&c->log->reads.asking);
    cluster_timer_open(c, &c->log->reads.timer);
}

void reads_tick(struct cluster *c, uint64_t now_ms)
{
    waiters_expire(&c->log->reads.asking, now_ms);
    for (struct reads_batch *b = LIST_FIRST(&c->log->reads.in_flight); b != NULL;
         b = LIST_NEXT(b, listed)) {
        waiters_expire(&b->readers, now_ms);
    }
}

/* Cancels callers that are not in a batch yet; forward_stop cancels the rest. Needs c->stopped. */
void reads_stop(struct cluster *c)
{
    waiters_finish(&c->log->reads.asking, ERR_CANCELLED, 0);
    cluster_timer_close(&c->log->reads.timer);
}
