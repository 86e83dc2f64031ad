/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps libraft's raft_io, and holds the workarounds for acknowledgments, ticks and a new leader's
 * barrier. Loop thread; owned by the replica.
 *
 * Each workaround is a small function whose comment names the fault that it prevents;
 * raft-glue/workarounds/workarounds.def lists them with their faults. Messages, appends and sends
 * keep libraft's order. The only added queue holds sends that were accepted and then dropped, and
 * is drained at the end of the same event.
 *
 * The other workarounds are in:
 *   disk.c        log and votes
 *   recv.c        incoming messages
 *   send.c        a leader's messages
 *   snapshot.c    snapshots
 *   change.c      configurations
 *   leader.c      a leader that is gone
 *   quarantine.c  rolled-back members
 *   rejoin.c      a member that has lost its log or vote
 *
 * Rules for calling libraft:
 *
 * - raft_apply needs lengths divisible by 8 (payload.h pads), or the log will not reload. Its
 *   callback reports only a batch's first entry, so we take results from raft-glue/applier.h.
 *   Errors other than RAFT_NOTLEADER may leave the request queued, and are fatal. If leadership
 *   is lost, the entry may still commit.
 * - fsm.apply sees no barriers or configurations; the current entry's index is
 *   raft_last_applied() + 1. fsm.apply and fsm.restore must never fail, or replication stalls.
 * - fsm.snapshot is called only after an entry is applied; returning RAFT_BUSY defers the
 *   snapshot to the next entry.
 * - raft_barrier fails during a leadership transfer, so it is retried at each event.
 * - raft_add, raft_assign and raft_remove run one at a time. We never free the request
 *   structures of these calls or of raft_transfer, because libraft may still access them after a
 *   call has failed or a transfer has ended.
 * - raft_leader may name a dead leader until the election timeout. No callback reports the state
 *   RAFT_UNAVAILABLE, so we poll for it.
 * - An io->send error inside recv causes a double free, so our send reports success and drops
 *   the message.
 * - io->recover appends the configuration with term 1, which a sole voter still commits.
 * - raft_heap_set is process-wide.
 *
 * Disk. libraft writes the log with io_submit, so overriding write with LD_PRELOAD intercepts
 * nothing. A write that would block goes to libuv's threads, so we run no long jobs there. Term
 * and vote are synced on the event loop. raft-glue/log_files.c replaces some of libraft's file
 * functions, and explains why.
 *
 * Network. Each connection carries messages only from the member that opened it. libraft uses a
 * socket pair that cluster/link/stream.c carries over TLS. Messages are unlimited in size, so
 * only members may connect. Their certificates identify them. A full send queue returns an
 * error, and libraft probes again. When a follower must refuse entries, we strip them from the
 * message, so that libraft still sees the leader's heartbeat.
 *
 * Elections take 1.3 to 2.5 election timeouts. After a leader's crash,
 * raft-glue/workarounds/leader.c shortens this wait.
 *
 * Settings. Pre-vote is on, and automatic log recovery and snapshot compression are off. */
#include "raft-glue/workarounds/internal.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mutant.h"
#include "raft-glue/workarounds/payload.h"

struct workarounds_dropped_send {
    struct workarounds_dropped_send *next;
    struct raft_io_send *req;
    raft_io_send_cb cb;
};

static struct workarounds *of(struct raft_io *io)
{
    return (struct workarounds *)(void *)io;
}

_Noreturn void workarounds_die(struct workarounds *f, const char *reason)
{
    f->fatal(f->arg, reason);
    abort();
}

bool workarounds_act(struct workarounds *f, enum workaround which)
{
    if (mutant_workaround(which)) {
        return false;
    }
    f->fired[which]++;
    return true;
}

uint64_t workarounds_now_ms(const struct workarounds *f)
{
    return clock_mono_ms(f->clock);
}

/* B6, B19: commands and barriers carry their index. Configurations do not: they
 * are the one kind of entry that a re-numbered tail could hide. */
bool workarounds_index_is_right(const struct raft_entry *e, raft_index index)
{
    struct bytes command;
    if (e->type == RAFT_COMMAND) {
        return payload_read(bytes_of(e->buf.base, e->buf.len), index, &command) == ERR_OK;
    }
    if (e->type == RAFT_BARRIER) {
        return mutant_workaround(WORKAROUND_STAMP) ||
               (e->buf.len == 8 && get_u64(e->buf.base) == index);
    }
    return e->type == RAFT_CHANGE;
}

/* -- send: acknowledgements ------------------------------------------------------------- */

/* Completes a send without sending it. Returning an error instead would cause a double free in
 * libraft when the result answers a message with entries. */
static int drop_send(struct workarounds *f, struct raft_io_send *req, raft_io_send_cb cb)
{
    struct workarounds_dropped_send *s = malloc(sizeof(*s));
    if (s == NULL) {
        workarounds_die(f, "raft: no memory");
    }
    *s = (struct workarounds_dropped_send){ f->dropped_sends, req, cb };
    f->dropped_sends = s;
    return 0;
}

static void complete_dropped_sends(struct workarounds *f)
{
    while (f->dropped_sends != NULL) {
        struct workarounds_dropped_send *s = f->dropped_sends;
        f->dropped_sends = s->next;
        if (s->cb != NULL) {
            s->cb(s->req, 0);
        }
        free(s);
    }
}

/* B3: a write from an older term must not be acknowledged to the new leader. */
static bool ack_is_stale(struct workarounds *f)
{
    return f->in_append && f->bound_term != libraft_term(f->raft) &&
           workarounds_act(f, WORKAROUND_STALE_ACK);
}

/* B2: a follower acknowledges the end of its log, even if that is a stale tail. It may acknowledge
 * only what this message or this write has confirmed. */
static void clamp_ack(struct workarounds *f, struct raft_append_entries_result *result)
{
    const bool bound = f->in_append || f->in_recv;
    if (bound && result->last_log_index > f->bound && workarounds_act(f, WORKAROUND_CLAMP_ACK)) {
        result->last_log_index = f->bound;
    }
}

static int send_result(struct workarounds *f,
                       struct raft_io_send *req,
                       const struct raft_message *m,
                       raft_io_send_cb cb)
{
    struct raft_message copy = *m;
    if (m->server_id == 0) { /* the follower forgot its leader during the write */
        return drop_send(f, req, cb);
    }
    if (m->append_entries_result.rejected == 0) {
        if (ack_is_stale(f)) {
            return drop_send(f, req, cb);
        }
        clamp_ack(f, &copy.append_entries_result);
    }
    return f->inner.send(&f->io, req, &copy, cb);
}

/* B21: libraft answers a pre-vote with the requested term, so a candidate in an older term never
 * learns of a newer one. If that candidate has the longer log, the two reject each other
 * forever. */
static int send_vote(struct workarounds *f,
                     struct raft_io_send *req,
                     const struct raft_message *m,
                     raft_io_send_cb cb)
{
    struct raft_message copy = *m;
    struct raft_request_vote_result *v = &copy.request_vote_result;
    if (!v->vote_granted && v->term < libraft_term(f->raft) &&
        workarounds_act(f, WORKAROUND_REPORT_TERM)) {
        v->term = libraft_term(f->raft);
    }
    return f->inner.send(&f->io, req, &copy, cb);
}

/* B7: a leader with a stalled disk would keep sending heartbeats, and nobody could write. Once
 * silent, it steps down for lack of replies, and the others elect a new leader. */
static bool is_mute(struct workarounds *f)
{
    return libraft_state(f->raft) == RAFT_LEADER && workarounds_disk_is_late(f) &&
           workarounds_act(f, WORKAROUND_LATE_MUTE);
}

static int wrapped_send(struct raft_io *io,
                        struct raft_io_send *req,
                        const struct raft_message *m,
                        raft_io_send_cb cb)
{
    struct workarounds *f = of(io);
    if (m->type == RAFT_IO_APPEND_ENTRIES_RESULT) {
        return send_result(f, req, m, cb);
    }
    if (m->type == RAFT_IO_APPEND_ENTRIES) {
        if (is_mute(f)) {
            return RAFT_NOCONNECTION;
        }
        return workarounds_send_entries(f, req, m, cb);
    }
    if (m->type == RAFT_IO_REQUEST_VOTE_RESULT) {
        return send_vote(f, req, m, cb);
    }
    if (m->type == RAFT_IO_REQUEST_VOTE && !workarounds_asks_for_vote(f, m)) {
        return drop_send(f, req, cb);
    }
    return f->inner.send(io, req, m, cb);
}

/* -- ticks -- */

/* B11: libraft campaigns with a tail that is not on disk, and mistakes the completion of a
 * follower's write for a leader's. A former leader can have such a tail too. */
static bool has_tail_in_flight(struct workarounds *f)
{
    return libraft_state(f->raft) != RAFT_LEADER && f->appends != NULL &&
           workarounds_act(f, WORKAROUND_TAIL_IN_FLIGHT);
}

/* B7: libraft stops permanently after an internal error, and has no callback for that. */
static void check_available(struct workarounds *f)
{
    if (libraft_state(f->raft) == RAFT_UNAVAILABLE && workarounds_act(f, WORKAROUND_UNAVAILABLE)) {
        workarounds_die(f, "raft: libraft became unavailable");
    }
}

static void on_tick(struct raft_io *io)
{
    struct workarounds *f = of(io);
    workarounds_check_disk_stall(f);
    if (f->raise_to != 0) {
        workarounds_raise_term(f);
    }
    const bool abstains =
        libraft_state(f->raft) != RAFT_LEADER && f->abstains; /* its tick could start an election */
    if (!abstains && !has_tail_in_flight(f) && !workarounds_hold_installing(f) &&
        !workarounds_hold_campaign(f)) {
        workarounds_pre_vote_again(f);
        f->tick(io);
    } else if (abstains) {
        workarounds_forget_silent(f); /* or it would refuse every candidate */
    }
    workarounds_finish(f);
}

void workarounds_send_heartbeats(struct workarounds *f)
{
    libraft_send_heartbeats(f->raft, f->tick, workarounds_now_ms(f));
}

static int wrapped_start(struct raft_io *io,
                         unsigned ms,
                         raft_io_tick_cb tick,
                         raft_io_recv_cb recv)
{
    struct workarounds *f = of(io);
    f->tick = tick;
    f->recv = recv;
    return f->inner.start(io, ms, on_tick, workarounds_receive);
}

/* -- a new leader's barrier -- */

struct own_barrier {
    struct raft_barrier req;
    struct workarounds *workarounds;
    raft_term term;
};

static void on_own_barrier(struct raft_barrier *req, int status)
{
    struct own_barrier *b = req->data;
    struct workarounds *f = b->workarounds;
    if (status == 0 && libraft_state(f->raft) == RAFT_LEADER && b->term == libraft_term(f->raft)) {
        f->leader_ready = true;
    }
    free(b);
}

/* B1: appends a barrier at the start of a leadership, since libraft 0.15 appends nothing and
 * commits entries of older terms by counting. If that is impossible, as during a leadership
 * transfer (C20), the next event retries, and proposals are refused until then. */
static void ensure_own_barrier(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (libraft_state(r) != RAFT_LEADER) {
        f->barrier_term = 0;
        f->leader_ready = false;
        return;
    }
    if (f->barrier_term == libraft_term(r) || libraft_is_transferring(r)) {
        return;
    }
    workarounds_elect_alone(f);
    if (!workarounds_act(f, WORKAROUND_OWN_BARRIER)) {
        f->leader_ready = true;
        return;
    }
    struct own_barrier *b = calloc(1, sizeof(*b));
    if (b == NULL) {
        return;
    }
    b->req.data = b;
    b->workarounds = f;
    b->term = libraft_term(r);
    const raft_index index = raft_last_index(r) + 1;
    f->leader_ready = false;
    if (raft_barrier(r, &b->req, on_own_barrier) != 0) {
        free(b);
        return;
    }
    f->barrier_term = b->term;
    f->barrier_index = index;
}

/* Acknowledgments from before the barrier was stored here did not count (B1), and libraft would not
 * ask again until the heartbeat after next. */
static void report_barrier(struct workarounds *f)
{
    const struct raft *r = f->raft;
    if (f->barrier_term != 0 && f->barrier_reported != f->barrier_term &&
        libraft_last_stored(r) >= f->barrier_index) {
        f->barrier_reported = f->barrier_term;
        workarounds_send_heartbeats(f);
    }
}

void workarounds_started(struct workarounds *f)
{
    workarounds_check_own_rollback(f);
    workarounds_mark_config_uncommitted(f);
    workarounds_finish(f);
}

void workarounds_finish(struct workarounds *f)
{
    complete_dropped_sends(f);
    workarounds_save_committed_config(f);
    check_available(f);
    ensure_own_barrier(f);
    report_barrier(f);
    f->step(f->arg);
}

void workarounds_wrap(struct workarounds *f)
{
    assert(f->raft != NULL && f->step != NULL && f->overloaded != NULL && f->fatal != NULL);
    assert(f->due != NULL && f->admits != NULL && f->matches_store != NULL);
    raft_configuration_init(&f->committed);
    f->inner = f->io;
    f->appends_end = &f->appends;
    f->tick_ms = workarounds_now_ms(f);
    f->io.load = workarounds_load;
    f->io.start = wrapped_start;
    f->io.set_term = workarounds_set_term;
    f->io.set_vote = workarounds_set_vote;
    f->io.send = wrapped_send;
    f->io.append = workarounds_append;
    f->io.truncate = workarounds_truncate;
    f->io.snapshot_put = workarounds_put_snapshot;
    f->io.snapshot_get = workarounds_get_snapshot;
}
