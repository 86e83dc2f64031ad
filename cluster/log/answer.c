/* SPDX-License-Identifier: Apache-2.0 */
/* Answers other members' log requests on the peer listener. A slow request holds a reference to its
 * guest, because the connection may close before the answer. Loop thread. */
#include <stdlib.h>

#include "cluster/log/internal.h"
#include "peer.pb-c.h"

struct peer_request {
    struct guest *guest;
    unsigned type;
    uint64_t request;
};

static void finish(struct peer_request *a, const Ringkeep__PeerReply *r)
{
    struct guest *g = a->guest;
    if (g->link != NULL) {
        cluster_reply(g->link, a->type, a->request, r);
    }
    free(a);
    g->served--;
    guest_release(g);
}

static void on_outcome(void *arg, enum err e, const struct outcome *o)
{
    Ringkeep__PeerReply r = RINGKEEP__PEER_REPLY__INIT;
    ProtobufCBinaryData ids[2];
    r.error = (uint32_t)e;
    if (e == ERR_OK) {
        r.error = (uint32_t)o->error;
        r.has_index = 1;
        r.index = o->index;
        r.has_number = 1;
        r.number = o->number;
        r.has_fresh = 1;
        r.fresh = o->fresh;
        for (unsigned i = 0; i < o->object_count && i < 2; i++) {
            ids[i].len = ID_SIZE;
            ids[i].data = (uint8_t *)(uintptr_t)o->object_ids[i];
        }
        r.n_object_ids = o->object_count > 2 ? 2 : o->object_count;
        r.object_ids = ids;
    }
    finish(arg, &r);
}

static void on_index(void *arg, enum err e, uint64_t index)
{
    Ringkeep__PeerReply r = RINGKEEP__PEER_REPLY__INIT;
    r.error = (uint32_t)e;
    r.has_index = e == ERR_OK;
    r.index = index;
    finish(arg, &r);
}

/* Passes the request to the local replica. It is not forwarded; the sender finds the leader. */
static enum err begin(struct cluster *c, struct peer_request *a, const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (c->replica == NULL) {
        return ERR_NOT_LEADER;
    }
    if (f->type == FRAME_PEER_BARRIER) {
        return replica_barrier(c->replica, on_index, a);
    }
    if (f->type == FRAME_PEER_READ_INDEX) {
        return replica_read_index(c->replica, on_index, a);
    }
    if (f->type == FRAME_PEER_SHOW) {
        TRY(message_unpack(&ringkeep__peer_show__descriptor, f->payload, &arena, &message));
        const Ringkeep__PeerShow *show = message;
        return visible_wait(c, show->index, LIMIT_USE_LEASE_MS, on_index, a);
    }
    TRY(message_unpack(&ringkeep__peer_propose__descriptor, f->payload, &arena, &message));
    const Ringkeep__PeerPropose *p = message;
    return replica_propose(c->replica, bytes_of(p->command.data, p->command.len), on_outcome, a);
}

void answer_log(struct guest *g, const struct frame *f)
{
    struct peer_request *a = NULL;
    if (g->served < LIMIT_PROPOSALS) {
        a = malloc(sizeof *a);
    }
    enum err e = ERR_BUSY;
    if (a != NULL) {
        *a = (struct peer_request){ g, f->type, f->request };
        e = begin(g->c, a, f);
    }
    if (e != ERR_OK) {
        free(a);
        cluster_answer(g->link, f->type, f->request, e, NULL);
        return;
    }
    g->served++;
    guest_hold(g);
}

/* Replies with the current term, which libraft has already made durable. */
void answer_term(struct guest *g, const struct frame *f)
{
    Ringkeep__PeerReply r = RINGKEEP__PEER_REPLY__INIT;
    struct replica_status s;
    cluster_raft_status(g->c, &s);
    if (s.term == 0) {
        r.error = ERR_WRONG_STATE;
    } else {
        r.error = ERR_OK;
    }
    r.has_term = 1;
    r.term = s.term;
    cluster_reply(g->link, f->type, f->request, &r);
}
