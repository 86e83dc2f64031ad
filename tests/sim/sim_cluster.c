/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the production code for forwarded writes, read indexes, leases and the member directory
 * (cluster/log/, link/internal.c, directory.c) in virtual time. Replaces the peer transport of
 * cluster.c, peer.c, link.c and the listener: a request is answered promptly, late or never, and
 * its connection closes when either process dies. */
#include <assert.h>
#include <string.h>

#include "cluster/link/identity_sync.h"
#include "cluster/log/internal.h"
#include "keyring/store/query.h"
#include "peer.pb-c.h"
#include "tests/lib/command_samples.h"
#include "tests/sim/sim.h"

struct question {
    struct question *next;
    struct sim_member *from, *to;
    unsigned from_life, to_life;
    struct frame frame;
    struct guest guest; /* the connection as the receiver sees it */
    uint64_t deadline_ms;
    peer_reply_cb cb; /* NULL once it has been called */
    void *arg;
};

static struct {
    struct cluster cluster;
    struct log_state log;
    struct question *first;
    uint64_t rows;
} all[SIM_SLOTS];

struct cluster *sim_cluster(const struct sim_member *m)
{
    return &all[m->slot].cluster;
}

/* -- stand-ins for the production files that are not linked -- */

static void on_rows(struct cluster *c, struct directory *rows)
{
    if (!directory_equal(rows, &c->directory)) {
        leasing_sync(c, &c->directory, rows);
        memcpy(&c->directory, rows, sizeof *rows);
    }
}

static const struct cluster_events events = { .on_rows = on_rows };

/* Stubs for greet.c, which is linked only to build and check hellos and sends no frames here. */
enum err link_peer_hash(struct link *l, uint8_t out[X509_SPKI_HASH])
{
    (void)l;
    (void)out;
    return ERR_UNSUPPORTED;
}

void link_set_deadline(struct link *l, unsigned ms)
{
    (void)l;
    (void)ms;
}

void rollback_sync_fill_hello(struct cluster *c, uint64_t to_raft_id, void *hello)
{
    (void)c;
    (void)to_raft_id;
    (void)hello;
}

/* A simulated member has no identity file, and its member rows are never damaged. */
bool identity_follow(struct cluster *c, const struct directory *rows)
{
    (void)c;
    (void)rows;
    return true;
}

void rollback_sync_hello(struct cluster *c, const struct directory_row *from, const void *hello)
{
    (void)c;
    (void)from;
    (void)hello;
}

/* -- peer requests -- */

static struct bytes packed(const void *message)
{
    const size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *data = sim_alloc(size);
    (void)protobuf_c_message_pack(message, data);
    return bytes_of(data, size);
}

static bool is_listed(struct cluster *c, uint64_t raft_id)
{
    return directory_by_raft_id(&c->directory, raft_id) != NULL;
}

/* Returns true if `to` accepts the hello of `from`, or does not list it. */
static bool takes_hello(struct sim_member *from, struct sim_member *to)
{
    struct cluster *c = sim_cluster(to);
    const struct directory_row *row = directory_by_raft_id(&c->directory, from->raft_id);
    Ringkeep__PeerHello hello = RINGKEEP__PEER_HELLO__INIT;
    char why[LINK_WHY] = "";
    greet_fill(sim_cluster(from), false, &hello);
    return row == NULL || greet_check(c, &hello, row, why) == ERR_OK;
}

bool sim_cluster_knows(const struct sim_member *m, const struct sim_member *other)
{
    struct cluster *c = sim_cluster(m);
    return !c->directory.complete || is_listed(c, other->raft_id);
}

bool sim_cluster_admits(struct sim_member *from, struct sim_member *to)
{
    const bool hello = (sim.mix >> FAULT_RECOVER & 1u) != 0;
    return sim_cluster_knows(from, to) && sim_cluster_knows(to, from) &&
           (!hello || (takes_hello(from, to) && takes_hello(to, from)));
}

static void report(struct question *q, enum err e, const void *reply)
{
    peer_reply_cb cb = q->cb;
    q->cb = NULL;
    if (cb != NULL) {
        cb(q->arg, e, reply);
    }
}

static void on_reply(struct sim_member *m, void *arg)
{
    const struct question *reply = arg;
    struct question *q = reply->arg;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (q->cb == NULL) {
        return; /* the request has already timed out */
    }
    if (sim_net_waits(reply->from, m, on_reply, arg)) {
        return;
    }
    const enum err e =
        message_unpack(&ringkeep__peer_reply__descriptor, reply->frame.payload, &arena, &message);
    assert(e == ERR_OK);
    report(q, ERR_OK, message);
}

/* Sends a reply to a peer request. The link pointer is really that request (see peer_call). */
enum err link_send(struct link *l, unsigned type, uint64_t request, const void *message)
{
    struct question *q = (struct question *)(void *)l;
    struct question *reply = sim_alloc(sizeof(*reply));
    *reply = (struct question){ .from = q->to, .arg = q };
    reply->frame = (struct frame){ type, request, packed(message), 0 };
    if (q->from->life == q->from_life) {
        sim_after(sim_net_delay(), 'l', q->from, on_reply, reply);
    }
    return ERR_OK;
}

void link_close(struct link *l, enum err e, const char *why)
{
    (void)l;
    (void)e;
    (void)why;
}

/* Delivers a peer request to m, which drops it unless it lists the sender as a member. */
static void on_question(struct sim_member *m, void *arg)
{
    struct question *q = arg;
    if (sim_net_waits(q->from, m, on_question, arg) ||
        !is_listed(sim_cluster(m), q->from->raft_id)) {
        return;
    }
    if (q->frame.type == FRAME_PEER_TERM) {
        answer_term(&q->guest, &q->frame);
    } else {
        answer_log(&q->guest, &q->frame);
    }
}

enum err peer_call(struct cluster *c,
                   uint64_t raft_id,
                   unsigned type,
                   const void *message,
                   unsigned timeout_ms,
                   peer_reply_cb cb,
                   void *arg)
{
    struct sim_member *from = sim_member_of(c->self.raft_id);
    struct sim_member *to = sim_member_of(raft_id);
    /* A member that has lost its store knows its peers from its identity file. */
    const bool known = is_listed(c, raft_id) || (from->harmed && !c->directory.complete);
    if (to == NULL || !to->up || !known || sim_net_is_cut(from, to) ||
        !sim_rollback_met(from, to) || !sim_cluster_admits(from, to)) {
        return ERR_UNREACHABLE;
    }
    struct question *q = sim_alloc(sizeof(*q));
    *q = (struct question){ .next = all[from->slot].first, .from = from, .to = to };
    q->from_life = from->life;
    q->to_life = to->life;
    q->frame = (struct frame){ type, 0, packed(message), 0 };
    q->guest.c = sim_cluster(to);
    q->guest.holds = 1;
    q->guest.link = (struct link *)(void *)q;
    q->deadline_ms = cluster_now_ms(c) + timeout_ms;
    q->cb = cb;
    q->arg = arg;
    all[from->slot].first = q;
    sim_after(sim_net_delay(), 'l', to, on_question, q);
    return ERR_OK;
}

/* Fails m's requests that have timed out, or whose receiver has crashed since they were sent. */
static void expire(struct sim_member *m, uint64_t now_ms)
{
    struct question **at = &all[m->slot].first;
    struct question *late = NULL;
    while (*at != NULL) {
        struct question *q = *at;
        const bool lost = q->to->life != q->to_life || now_ms >= q->deadline_ms;
        if (q->cb != NULL && !lost) {
            at = &q->next;
            continue;
        }
        *at = q->next;
        q->next = late;
        late = q;
    }
    for (; late != NULL; late = late->next) {
        report(late, ERR_UNKNOWN_OUTCOME, NULL);
    }
}

/* -- member start and callbacks -- */

void sim_cluster_boot(struct sim_member *m)
{
    struct cluster *c = sim_cluster(m);
    memset(&all[m->slot], 0, sizeof(all[m->slot]));
    c->log = &all[m->slot].log;
    c->events = &events;
    c->o.clock = &m->clock;
    c->o.loop = &m->loop;
    c->o.store = m->store;
    c->o.election_ms = SIM_ELECTION_MS;
    c->self.raft_id = m->raft_id;
    sample_id(c->self.member_id, 'M', m->number);
    sample_id(c->self.cluster_id, 'C', 1);
    sample_id(c->self.recovery_epoch, 'I', m->recovery_epoch);
    c->has_local_state = true;
    c->replica = m->replica;
    c->stale = true;
    visible_init(c);
    forward_init(c);
    reads_init_cluster(c);
    cluster_refresh(c);
}

void sim_cluster_ask_term(void *arg, uint64_t raft_id, uint64_t round)
{
    reads_ask_term(sim_cluster(arg), raft_id, round);
}

void sim_cluster_applied(void *arg, uint64_t index)
{
    const struct sim_member *m = arg;
    (void)index;
    sim_cluster(m)->stale = true;
}

void sim_cluster_tick(struct sim_member *m)
{
    struct cluster *c = sim_cluster(m);
    const uint64_t now_ms = cluster_now_ms(c);
    cluster_refresh(c);
    expire(m, now_ms);
    reads_tick(c, now_ms);
    rejoin_tick(c, now_ms);
}
