/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes a write locally if this member leads, and otherwise forwards it, searching for the
 * leader until the deadline. A command that was certainly not logged is retried. One that may have
 * been logged is retried only if a request id makes that safe (docs/internals/replication.md 7).
 * Barriers are reads and are always retried. Loop thread. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/log/internal.h"
#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "peer.pb-c.h"

#define RETRY_MS 20u

struct proposal {
    struct cluster *c;
    LIST_ENTRY(proposal) listed;
    struct buf command; /* empty for a barrier */
    bool barrier, safe; /* a command is safe to retry if it has a request id */
    bool read;          /* a read index: a barrier without a log entry */
    bool sent;          /* an attempt is in flight */
    bool maybe_logged;  /* an earlier attempt had an unknown outcome */
    bool ended;         /* the caller was notified; freed when the attempt returns */
    uint64_t leader;    /* the Raft id to which the last attempt went */
    uint64_t deadline_ms;
    replica_outcome_cb outcome_cb;
    replica_index_cb index_cb;
    void *arg;
};

/* -- completion -- */

static void unlist(struct proposal *p)
{
    struct forward *f = &p->c->log->forward;
    LIST_REMOVE(p, listed);
    f->count--;
    if (f->count == 0 && !p->c->stopped) {
        (void)uv_timer_stop(&f->timer);
    }
}

static void drop(struct proposal *p)
{
    struct cluster *c = p->c;
    buf_drop(&p->command);
    free(p);
    cluster_release(c);
}

/* Notifies the caller. Once an attempt may have been logged, any error is ERR_UNKNOWN_OUTCOME. */
static void report(struct proposal *p, enum err e, const struct outcome *outcome, uint64_t index)
{
    assert(!p->ended);
    if (e != ERR_OK && p->maybe_logged) {
        e = ERR_UNKNOWN_OUTCOME;
    }
    p->ended = true;
    unlist(p);
    if (p->barrier) {
        p->index_cb(p->arg, e, index);
    } else {
        p->outcome_cb(p->arg, e, outcome);
    }
    if (!p->sent) {
        drop(p);
    }
}

/* -- attempts -- */

static bool was_not_logged(enum err e)
{
    return e == ERR_NOT_LEADER || e == ERR_UNREACHABLE || e == ERR_CANCELLED || e == ERR_NO_QUORUM;
}

/* Handles an attempt's result: reports it, or leaves the proposal for the timer to retry. */
static void on_attempt_done(struct proposal *p,
                            enum err e,
                            const struct outcome *outcome,
                            uint64_t index)
{
    p->sent = false;
    if (p->ended) {
        drop(p);
        return;
    }
    if (e == ERR_OK) {
        report(p, e, outcome, index);
        return;
    }
    if (e == ERR_UNKNOWN_OUTCOME && !p->barrier) {
        p->maybe_logged = true;
    }
    const bool again = was_not_logged(e) || (e == ERR_UNKNOWN_OUTCOME && (p->barrier || p->safe));
    if (!again || p->c->stopped) {
        report(p, e, NULL, 0);
    }
}

static void on_own_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    on_attempt_done(arg, e, outcome, 0);
}

static void on_own_index(void *arg, enum err e, uint64_t index)
{
    on_attempt_done(arg, e, NULL, index);
}

static void read_outcome(const Ringkeep__PeerReply *r, struct outcome *out)
{
    *out = (struct outcome){ .error = err_from_wire(r->error),
                             .index = r->index,
                             .number = r->number,
                             .fresh = r->has_fresh && r->fresh };
    for (size_t i = 0; i < r->n_object_ids && i < 2; i++) {
        if (r->object_ids[i].len == ID_SIZE) {
            memcpy(out->object_ids[out->object_count++], r->object_ids[i].data, ID_SIZE);
        }
    }
}

/* Handles the leader's reply. A reply with an index carries the outcome, which may be a refusal. A
 * reply without one carries the error that prevented an outcome. */
static void on_leader_reply(void *arg, enum err e, const void *reply)
{
    struct proposal *p = arg;
    const Ringkeep__PeerReply *r = reply;
    struct outcome outcome = { 0 };
    if (e != ERR_OK) {
        on_attempt_done(p, e, NULL, 0);
        return;
    }
    if (!r->has_index) {
        const enum err why = err_from_wire(r->error);
        on_attempt_done(p, why == ERR_OK ? ERR_PROTOCOL : why, NULL, 0);
        return;
    }
    read_outcome(r, &outcome);
    on_attempt_done(p, ERR_OK, &outcome, r->index);
}

static enum err try_local(struct proposal *p)
{
    struct replica *r = p->c->replica;
    if (p->read) {
        return replica_read_index(r, on_own_index, p);
    }
    if (p->barrier) {
        return replica_barrier(r, on_own_index, p);
    }
    return replica_propose(r, buf_bytes(&p->command), on_own_outcome, p);
}

static enum err try_leader(struct proposal *p, uint64_t leader, uint64_t now_ms)
{
    Ringkeep__PeerPropose propose = RINGKEEP__PEER_PROPOSE__INIT;
    Ringkeep__PeerBarrier barrier = RINGKEEP__PEER_BARRIER__INIT;
    unsigned left = 1;
    if (p->deadline_ms > now_ms) {
        left = (unsigned)(p->deadline_ms - now_ms);
    }
    if (p->read) {
        Ringkeep__PeerReadIndex read = RINGKEEP__PEER_READ_INDEX__INIT;
        return peer_call(p->c, leader, FRAME_PEER_READ_INDEX, &read, left, on_leader_reply, p);
    }
    propose.command.data = p->command.data;
    propose.command.len = p->command.size;
    if (p->barrier) {
        return peer_call(p->c, leader, FRAME_PEER_BARRIER, &barrier, left, on_leader_reply, p);
    }
    return peer_call(p->c, leader, FRAME_PEER_PROPOSE, &propose, left, on_leader_reply, p);
}

/* Makes one attempt, locally or at the leader. Callers retry errors that satisfy was_not_logged. */
static enum err try_once(struct proposal *p)
{
    struct cluster *c = p->c;
    struct replica_status s;
    enum err e = ERR_NO_QUORUM;
    cluster_raft_status(c, &s);
    if (c->replica == NULL) {
        return ERR_WRONG_STATE;
    }
    if (s.role == REPLICA_LEADER) {
        if (s.leader_ready) {
            e = try_local(p);
        } else {
            e = ERR_NOT_LEADER;
        }
    } else if (s.leader_id != 0 && s.leader_id != c->self.raft_id) {
        e = try_leader(p, s.leader_id, cluster_now_ms(c));
    }
    p->leader = s.leader_id;
    p->sent = e == ERR_OK;
    return e;
}

/* Returns the error for a proposal that is abandoned before it has a result. */
static enum err abandon_error(const struct proposal *p)
{
    if (!p->barrier && p->sent) {
        return ERR_UNKNOWN_OUTCOME;
    }
    return ERR_NO_QUORUM;
}

/* Asks a new leader for a read index, because a leader that fell silent never answers. */
static void follow_leader(struct proposal *p, uint64_t now_ms)
{
    struct replica_status s;
    cluster_raft_status(p->c, &s);
    if (s.leader_id != 0 && s.leader_id != p->leader &&
        forward_read(p->c, (unsigned)(p->deadline_ms - now_ms), p->index_cb, p->arg) == ERR_OK) {
        p->ended = true;
        unlist(p);
    }
}

static void step(struct proposal *p, uint64_t now_ms)
{
    if (now_ms >= p->deadline_ms) {
        report(p, abandon_error(p), NULL, 0);
        return;
    }
    if (p->c->erased) { /* peers ignore an erased member, so let the client fail over now */
        const enum err e = abandon_error(p);
        report(p, e == ERR_UNKNOWN_OUTCOME ? e : ERR_SEALED, NULL, 0);
        return;
    }
    if (p->sent && p->read) {
        follow_leader(p, now_ms);
    }
    if (p->sent) {
        return;
    }
    const enum err e = try_once(p);
    if (e != ERR_OK && !was_not_logged(e)) {
        report(p, e, NULL, 0);
    }
}

/* Retries or expires each proposal. A callback may add proposals at the head or stop the cluster,
 * but cannot otherwise end another proposal, so `next` stays valid. */
static void step_all(struct cluster *c)
{
    const uint64_t now_ms = cluster_now_ms(c);
    struct proposal *p = LIST_FIRST(&c->log->forward.all);
    while (p != NULL && !c->stopped) {
        struct proposal *next = LIST_NEXT(p, listed);
        step(p, now_ms);
        p = next;
    }
}

static void on_timer(uv_timer_t *timer)
{
    step_all(timer->data);
}

/* -- starting a proposal -- */

static enum err begin(struct cluster *c, struct proposal *p, unsigned timeout_ms)
{
    struct forward *f = &c->log->forward;
    p->c = c;
    p->deadline_ms = cluster_now_ms(c) + timeout_ms;
    const enum err e = try_once(p);
    if (e != ERR_OK && !was_not_logged(e)) {
        return e;
    }
    LIST_INSERT_HEAD(&f->all, p, listed);
    f->count++;
    cluster_hold(c);
    if (!uv_is_active((uv_handle_t *)&f->timer)) {
        (void)uv_timer_start(&f->timer, on_timer, RETRY_MS, RETRY_MS);
    }
    return ERR_OK;
}

static enum err create_proposal(struct cluster *c,
                                struct bytes command,
                                void *arg,
                                struct proposal **out)
{
    if (c->stopped) {
        return ERR_CANCELLED;
    }
    if (c->log->forward.count >= LIMIT_PROPOSALS) {
        return ERR_BUSY;
    }
    struct proposal *p = calloc(1, sizeof *p);
    if (p == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = buf_append(&p->command, command, LIMIT_COMMAND);
    if (e != ERR_OK) {
        free(p);
        return e;
    }
    p->arg = arg;
    *out = p;
    return ERR_OK;
}

/* Whether a packed command has a request id. The packer writes fields in numerical order: version
 * (1) and stamp (2), both varints, then the request id (3). */
static bool has_request_id(struct bytes command)
{
    size_t at = 0;
    while (at < command.size && (command.data[at] == 0x08 || command.data[at] == 0x10)) {
        at++;
        while (at < command.size && (command.data[at] & 0x80) != 0) {
            at++;
        }
        at++;
    }
    return at + 1 < command.size && command.data[at] == 0x1a && command.data[at + 1] == ID_SIZE;
}

enum err forward_propose(
    struct cluster *c, struct bytes command, unsigned timeout_ms, replica_outcome_cb cb, void *arg)
{
    struct proposal *p = NULL;
    TRY(create_proposal(c, command, arg, &p));
    p->safe = has_request_id(command);
    p->outcome_cb = cb;
    const enum err e = begin(c, p, timeout_ms);
    if (e != ERR_OK) {
        buf_drop(&p->command);
        free(p);
    }
    return e;
}

static enum err begin_index(
    struct cluster *c, bool read, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    struct proposal *p = NULL;
    TRY(create_proposal(c, bytes_of(NULL, 0), arg, &p));
    p->barrier = true;
    p->read = read;
    p->index_cb = cb;
    const enum err e = begin(c, p, timeout_ms);
    if (e != ERR_OK) {
        free(p);
    }
    return e;
}

enum err forward_barrier(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    return begin_index(c, false, timeout_ms, cb, arg);
}

enum err forward_read(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    return begin_index(c, true, timeout_ms, cb, arg);
}

enum err forward_command(struct cluster *c,
                         unsigned field,
                         const void *op_message,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg)
{
    struct command_origin origin = { .present = true };
    BUF_SCOPED command = { 0 };
    struct replica_status s;
    cluster_raft_status(c, &s);
    random_fill(c->o.random, origin.request_id, sizeof origin.request_id);
    memcpy(origin.request_hash, origin.request_id, sizeof origin.request_id);
    memcpy(origin.recovery_epoch, c->self.recovery_epoch, ID_SIZE);
    origin.base_index = s.visible_index;
    TRY(command_build(&command, &origin, field, op_message));
    return forward_propose(c, buf_bytes(&command), timeout_ms, cb, arg);
}

/* -- startup and shutdown -- */

void forward_init(struct cluster *c)
{
    cluster_timer_open(c, &c->log->forward.timer);
}

void forward_kick(struct cluster *c)
{
    if (c->log->forward.count > 0) {
        (void)uv_timer_start(&c->log->forward.timer, on_timer, 0, RETRY_MS);
    }
}

/* Fails all proposals. Iteration is safe: callbacks can no longer add or remove any. */
void forward_stop(struct cluster *c)
{
    struct proposal *p = LIST_FIRST(&c->log->forward.all);
    while (p != NULL) {
        struct proposal *next = LIST_NEXT(p, listed);
        report(p, p->sent ? ERR_UNKNOWN_OUTCOME : ERR_CANCELLED, NULL, 0);
        p = next;
    }
    cluster_timer_close(&c->log->forward.timer);
}
