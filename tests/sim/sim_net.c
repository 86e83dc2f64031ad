/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates the network between members: duplicated, delayed and lost messages, and partitions. As
 * in raft_uv, each direction is one stream, which closes when either process dies. Messages stay in
 * order unless the seed enables reordering. A send always completes asynchronously. */
#include "tests/sim/sim.h"

#include <string.h>

struct net_message {
    struct raft_message m;
    unsigned from;
    uint64_t from_id;
    unsigned from_life;
    struct sim_entry *entries;
    struct sim_snapshot snapshot;
};

struct sent {
    struct raft_io_send *req;
    raft_io_send_cb cb;
    int status;
};

static void on_sent(struct sim_member *m, void *arg)
{
    const struct sent *s = arg;
    (void)m;
    s->cb(s->req, s->status);
}

/* Schedules the send callback. A held message completes late, so its entries stay referenced. */
static void complete(
    struct sim_member *m, struct raft_io_send *req, raft_io_send_cb cb, int status, bool held)
{
    if (cb == NULL) {
        return;
    }
    struct sent *s = sim_alloc(sizeof(*s));
    *s = (struct sent){ req, cb, status };
    sim_after(held ? sim_random_between(1, 4000) * SIM_MS : sim_random_between(1, 500), 's', m,
              on_sent, s);
}

/* Copies a message's entries into one batch, because libraft frees only the first entry's batch. */
static void unfold(struct raft_append_entries *a, const struct sim_entry *entries)
{
    size_t size = 0;
    a->entries = NULL;
    if (a->n_entries == 0) {
        return;
    }
    for (unsigned i = 0; i < a->n_entries; i++) {
        size += entries[i].size;
    }
    uint8_t *batch = raft_malloc(size);
    uint8_t *at = batch;
    a->entries = raft_malloc(a->n_entries * sizeof(*a->entries));
    for (unsigned i = 0; i < a->n_entries; i++) {
        memcpy(at, entries[i].data, entries[i].size);
        a->entries[i] =
            (struct raft_entry){ entries[i].term, entries[i].type, { at, entries[i].size }, batch };
        at += entries[i].size;
    }
}

/* Traces only election messages, because appends would flood the trace. */
static void trace_message(const char *how, unsigned from, const struct raft_message *m)
{
    if (m->type == RAFT_IO_REQUEST_VOTE) {
        const struct raft_request_vote *v = &m->request_vote;
        sim_trace("%s from m%u: %s for term %llu, log (%llu, %llu)", how, from,
                  v->pre_vote ? "pre-vote" : "vote", v->term, v->last_log_index, v->last_log_term);
    } else if (m->type == RAFT_IO_REQUEST_VOTE_RESULT) {
        sim_trace("%s from m%u: vote %s, term %llu", how, from,
                  m->request_vote_result.vote_granted ? "granted" : "refused",
                  m->request_vote_result.term);
    } else if (m->type == RAFT_IO_TIMEOUT_NOW) {
        sim_trace("%s from m%u: campaign, term %llu", how, from, m->timeout_now.term);
    }
}

static void on_message(struct sim_member *m, void *arg)
{
    const struct net_message *l = arg;
    if (sim.cut[l->from][m->slot]) {
        if ((sim.mix >> FAULT_HOLD & 1u) != 0) { /* retry until the partition heals */
            sim_after(sim_random_between(1, 300) * SIM_MS, 'h', m, on_message, arg);
        }
        return;
    }
    struct raft_message copy = l->m;
    trace_message("gets", l->from, &l->m);
    copy.server_id = l->from_id;
    copy.server_address = sim.member[l->from].address;
    if (copy.type == RAFT_IO_APPEND_ENTRIES) {
        unfold(&copy.append_entries, l->entries);
    }
    if (copy.type == RAFT_IO_INSTALL_SNAPSHOT) {
        struct raft_install_snapshot *s = &copy.install_snapshot;
        sim_configuration_of(&l->snapshot, &s->conf);
        s->data.base = raft_malloc(MANIFEST_SIZE);
        memcpy(s->data.base, l->snapshot.data, MANIFEST_SIZE);
    }
    m->recv(&m->replica->workarounds.io, &copy);
}

static uint64_t arrival(unsigned from, unsigned to)
{
    uint64_t at = sim.now + sim_random_between(100, 1500);
    if (sim_strikes(FAULT_DELAY, 40)) {
        at += sim_random_between(1, 400) * SIM_MS;
    }
    if (!sim_strikes(FAULT_REORDER, 200) && at <= sim.last_arrival[from][to]) {
        at = sim.last_arrival[from][to] + 1;
    }
    if (at > sim.last_arrival[from][to]) {
        sim.last_arrival[from][to] = at;
    }
    return at;
}

/* Holds a leader's TimeoutNow until it sends another to a different member in the same term, then
 * delivers both. Without its workaround, libraft votes for both candidates (B4). */
static void pair_rivals(struct sim_member *from, struct sim_member *to, struct net_message *l)
{
    static struct rival {
        struct sim_member *to;
        struct net_message *l;
        uint64_t term;
    } first[SIM_SLOTS];
    struct rival *r = &first[from->slot];
    const uint64_t term = l->m.timeout_now.term;
    if (r->l != NULL && r->term == term && r->to != to) {
        const uint64_t delay = sim_random_between(100, 1500);
        sim_after(delay, 'm', r->to, on_message, r->l);
        sim_after(delay + sim_random_between(0, 300), 'm', to, on_message, l);
        sim_count(FAULT_RIVALS);
        r->l = NULL;
    } else {
        *r = (struct rival){ to, l, term };
    }
}

static void post(struct sim_member *from, struct sim_member *to, const struct raft_message *m)
{
    struct net_message *l = sim_alloc(sizeof(*l));
    *l = (struct net_message){ .m = *m, .from = from->slot, .from_id = from->raft_id };
    if (m->type == RAFT_IO_INSTALL_SNAPSHOT) {
        sim_snapshot_of(&l->snapshot, &m->install_snapshot.conf);
        memcpy(l->snapshot.data, m->install_snapshot.data.base, MANIFEST_SIZE);
    }
    if (m->type == RAFT_IO_APPEND_ENTRIES && m->append_entries.n_entries > 0) {
        l->entries = sim_disk_copy(m->append_entries.entries, m->append_entries.n_entries);
    }
    if (m->type == RAFT_IO_TIMEOUT_NOW && (sim.mix >> FAULT_RIVALS & 1u) != 0 && !sim.healed) {
        pair_rivals(from, to, l);
        return;
    }
    const bool votes = m->type == RAFT_IO_REQUEST_VOTE || m->type == RAFT_IO_REQUEST_VOTE_RESULT;
    if (votes && (sim.mix >> FAULT_RIVALS & 1u) != 0) { /* deliver before either rival can lead */
        sim_after(sim_random_between(100, 300), 'm', to, on_message, l);
        return;
    }
    if (sim_strikes(FAULT_HELD, 3)) { /* stuck in an old connection while later messages pass */
        sim_after(sim_random_between(1, 20000) * SIM_MS, 'm', to, on_message, l);
        return;
    }
    uint64_t delay = arrival(from->slot, to->slot) - sim.now;
    if (m->type == RAFT_IO_TIMEOUT_NOW && sim_strikes(FAULT_TRANSFER, 700)) {
        delay = sim_random_between(1, 1300) * SIM_MS; /* to overlap with the next transfer */
    }
    sim_after(delay, 'm', to, on_message, l);
    if (sim_strikes(FAULT_DUPLICATE, 30)) {
        sim_after(sim_random_between(1, 600) * SIM_MS, 'm', to, on_message, l);
    }
}

/* -- connections that end ------------------------------------------------------------------- */

static void on_ended(struct sim_member *m, void *arg)
{
    const uint64_t *id = arg;
    replica_lost(m->replica, *id);
}

static void report_ended(const struct sim_member *of, struct sim_member *to)
{
    uint64_t *id = sim_alloc(sizeof(*id));
    *id = of->raft_id;
    sim_after(sim_random_between(100, 1500), 'e', to, on_ended, id);
}

void sim_net_died(const struct sim_member *m)
{
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *other = &sim.member[i];
        if (other != m && other->up && !sim.cut[m->slot][i]) {
            report_ended(m, other);
        }
    }
}

uint64_t sim_net_delay(void)
{
    uint64_t us = sim_random_between(100, 1500);
    us += sim_strikes(FAULT_DELAY, 40) ? sim_random_between(1, 400) * SIM_MS : 0;
    return us + (sim_strikes(FAULT_HELD, 20) ? sim_random_between(1, 20000) * SIM_MS : 0);
}

bool sim_net_is_cut(const struct sim_member *from, const struct sim_member *to)
{
    const bool cut = sim.cut[from->slot][to->slot] || sim.cut[to->slot][from->slot];
    return cut && (sim.mix >> FAULT_HOLD & 1u) == 0;
}

bool sim_net_waits(const struct sim_member *from,
                   struct sim_member *to,
                   sim_event_cb run,
                   void *arg)
{
    if (!sim.cut[from->slot][to->slot]) {
        return false;
    }
    if ((sim.mix >> FAULT_HOLD & 1u) != 0) {
        sim_after(sim_random_between(1, 300) * SIM_MS, 'h', to, run, arg);
    }
    return true;
}

int sim_net_send(struct raft_io *io,
                 struct raft_io_send *req,
                 const struct raft_message *m,
                 raft_io_send_cb cb)
{
    struct sim_member *from = io->impl;
    struct sim_member *to = sim_member_of(m->server_id);
    sim_death_point();
    const bool there = to != NULL && to->up;
    const bool held = there && sim.cut[from->slot][to->slot] && (sim.mix >> FAULT_HOLD & 1u) != 0;
    const bool met = there && sim_rollback_met(from, to) && sim_cluster_admits(from, to);
    if (!met || (sim.cut[from->slot][to->slot] && !held) || sim_strikes(FAULT_LOSS, 60)) {
        if (met &&
            sim_with_probability(200)) { /* the connection breaks although both are running */
            report_ended(from, to);
        }
        complete(from, req, cb, RAFT_NOCONNECTION, false);
        return 0;
    }
    post(from, to, m);
    complete(from, req, cb, 0, held);
    sim_death_point();
    return 0;
}
