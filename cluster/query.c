/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a query from one member's daemon to another's, and the answer back (query.h). On both
 * sides it crosses between the callers' loop and the cluster's. */
#include "cluster/query.h"

#include <stdlib.h>

#include "cluster/consensus_thread.h"
#include "peer.pb-c.h"

struct query {
    struct message mail;
    struct cluster *c;
    struct buf query, answer;
    enum err error;
    /* At the member that asks: */
    uint64_t raft_id;
    unsigned timeout_ms;
    bool from_outside;
    cluster_answer_cb cb;
    void *arg;
    /* At the member that answers: */
    struct guest *guest;
    uint64_t request;
};

static void query_free(struct query *q)
{
    buf_drop(&q->query);
    buf_drop(&q->answer);
    free(q);
}

static struct query *query_new(struct cluster *c, struct bytes query)
{
    struct query *q = calloc(1, sizeof *q);
    if (q == NULL || buf_append(&q->query, query, LIMIT_FRAME_ADMIN) != ERR_OK) {
        free(q);
        return NULL;
    }
    q->c = c;
    return q;
}

/* -- answering -------------------------------------------------------------------------------- */

static void send_answer(struct message *l)
{
    struct query *q = (struct query *)(void *)l;
    Ringkeep__PeerReply reply = RINGKEEP__PEER_REPLY__INIT;
    reply.error = (uint32_t)q->error;
    reply.has_answer = q->error == ERR_OK;
    reply.answer = (ProtobufCBinaryData){ q->answer.size, q->answer.data };
    if (q->guest->link != NULL) {
        cluster_reply(q->guest->link, FRAME_PEER_QUERY, q->request, &reply);
    }
    guest_release(q->guest);
    query_free(q);
}

/* Answers a query on the callers' loop. The cluster's loop, if it is running, sends the reply. */
static void serve(struct message *l)
{
    struct query *q = (struct query *)(void *)l;
    struct outside *outside = q->c->outside;
    const struct cluster_options *o;
    if (outside != NULL) {
        o = &outside->caller_options;
    } else {
        o = &q->c->o;
    }
    if (o->on_query == NULL) {
        q->error = ERR_UNSUPPORTED;
    } else {
        q->error = o->on_query(o->arg, buf_bytes(&q->query), &q->answer);
    }
    q->mail.open = send_answer;
    if (outside != NULL && outside->running) {
        mailbox_put(&outside->in, &q->mail);
    } else {
        send_answer(&q->mail);
    }
}

void query_frame(struct guest *g, const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (message_unpack(&ringkeep__peer_query__descriptor, f->payload, &arena, &message) != ERR_OK) {
        link_end(g->link, ERR_MALFORMED, "malformed query");
        return;
    }
    const Ringkeep__PeerQuery *m = message;
    struct query *q = NULL;
    if (g->holds < LIMIT_PROPOSALS) {
        q = query_new(g->c, bytes_of(m->query.data, m->query.len));
    }
    if (q == NULL) {
        cluster_answer(g->link, f->type, f->request, ERR_BUSY, NULL);
        return;
    }
    guest_hold(g);
    q->guest = g;
    q->request = f->request;
    q->mail.open = serve;
    if (g->c->outside != NULL) {
        outside_notify(g->c, &q->mail);
    } else {
        serve(&q->mail);
    }
}

/* -- asking ----------------------------------------------------------------------------------- */

static void deliver(struct message *l)
{
    struct query *q = (struct query *)(void *)l;
    q->cb(q->arg, q->error, buf_bytes(&q->answer));
    query_free(q);
}

static void finish(struct query *q, enum err e)
{
    q->error = e;
    q->mail.open = deliver;
    if (q->from_outside) {
        outside_notify(q->c, &q->mail);
    } else {
        deliver(&q->mail);
    }
}

static void on_reply(void *arg, enum err e, const void *reply)
{
    struct query *q = arg;
    const Ringkeep__PeerReply *r = reply;
    if (e == ERR_OK) {
        e = err_from_wire(r->error);
    } else {
        e = ERR_UNREACHABLE;
    }
    if (e == ERR_OK) {
        e = buf_append(&q->answer, bytes_of(r->answer.data, r->answer.len), LIMIT_FRAME_PEER);
    }
    finish(q, e);
}

static enum err send_query(struct query *q)
{
    Ringkeep__PeerQuery m = RINGKEEP__PEER_QUERY__INIT;
    REQUIRE(peer_is_alive(peer_find(q->c, q->raft_id)), ERR_UNREACHABLE);
    m.query = (ProtobufCBinaryData){ q->query.size, q->query.data };
    return peer_call(q->c, q->raft_id, FRAME_PEER_QUERY, &m, q->timeout_ms, on_reply, q);
}

static void send_from_outside(struct message *l)
{
    struct query *q = (struct query *)(void *)l;
    const enum err e = send_query(q);
    if (e != ERR_OK) {
        finish(q, e);
    }
}

enum err cluster_query(struct cluster *c,
                       uint64_t raft_id,
                       struct bytes query,
                       unsigned timeout_ms,
                       cluster_answer_cb cb,
                       void *arg)
{
    struct query *q = query_new(c, query);
    if (q == NULL) {
        return ERR_NOMEM;
    }
    q->raft_id = raft_id;
    q->timeout_ms = timeout_ms;
    q->cb = cb;
    q->arg = arg;
    q->from_outside = outside_is_caller(c);
    if (q->from_outside) {
        q->mail.open = send_from_outside;
        mailbox_put(&c->outside->in, &q->mail);
        return ERR_OK;
    }
    const enum err e = send_query(q);
    if (e != ERR_OK) {
        query_free(q);
    }
    return e;
}
