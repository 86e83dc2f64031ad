/* SPDX-License-Identifier: Apache-2.0 */
/* Retires a member that is being removed. The removing member first sends it the membership list
 * that marks it as removed. It gives up leadership, has its core verify the list and erase the
 * cluster's secrets, and replies. The other members then delete its row. Loop thread. */
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "proto/core.h"
#include "cluster/health/internal.h"
#include "peer.pb-c.h"

#define RETIRE_MS 10000u

/* -- the member being removed -- */

static void answer(struct cluster *c, enum err e, const char *text)
{
    struct retire *r = &c->health->retire;
    struct guest *g = r->guest;
    r->guest = NULL;
    if (g->link != NULL) {
        cluster_answer(g->link, FRAME_PEER_RETIRE, r->request, e, text);
    }
    guest_release(g);
}

static void on_erased(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct cluster *c = arg;
    struct retire *r = &c->health->retire;
    (void)number;
    (void)sections;
    r->asking = false;
    c->erased = c->erased || e == ERR_OK;
    if (r->guest != NULL) {
        log_warn("this member is removed from the cluster: its core %s",
                 e == ERR_OK ? "erased its keys" : err_text(e));
        answer(c, e, e == ERR_OK ? NULL : "its core rejected the new membership list");
    }
    cluster_release(c);
}

static void erase(struct cluster *c)
{
    struct retire *r = &c->health->retire;
    const struct bytes membership = bytes_of(r->membership, r->size);
    cluster_hold(c);
    const enum err e =
        c->o.core->ask(c->o.core->impl, CORE_MEMBERSHIP_SEEN, 0, 0, &membership, 1, on_erased, c);
    if (e != ERR_OK) {
        cluster_release(c);
        answer(c, e, "its core is not responding");
        return;
    }
    r->asking = true;
}

void retire_frame(struct guest *g, const struct frame *f)
{
    struct cluster *c = g->c;
    struct retire *r = &c->health->retire;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (r->guest != NULL || r->asking) {
        cluster_answer(g->link, f->type, f->request, ERR_BUSY, "it is already being removed");
        return;
    }
    const enum err e =
        message_unpack(&ringkeep__peer_retire__descriptor, f->payload, &arena, &message);
    const Ringkeep__PeerRetire *m = message;
    if (e != ERR_OK || m->membership.len > sizeof r->membership) {
        link_end(g->link, ERR_MALFORMED, "malformed removal request");
        return;
    }
    memcpy(r->membership, m->membership.data, m->membership.len);
    r->size = m->membership.len;
    r->request = f->request;
    r->deadline_ms = cluster_now_ms(c) + RETIRE_MS;
    r->guest = g;
    guest_hold(g);
}

bool retire_in_progress(const struct cluster *c)
{
    return c->health->retire.guest != NULL;
}

void retire_tick(struct cluster *c, uint64_t now_ms)
{
    const struct retire *r = &c->health->retire;
    struct replica_status s;
    if (r->guest == NULL || r->asking) {
        return;
    }
    cluster_raft_status(c, &s);
    if (now_ms >= r->deadline_ms) {
        answer(c, ERR_TIMEOUT, "it is the leader and found no member to transfer leadership to");
    } else if (s.role != REPLICA_LEADER) {
        erase(c);
    } else {
        (void)leadership_hand_over(c, "this member is removed"); /* retried at each tick */
    }
}

void retire_stop(struct cluster *c)
{
    if (c->health->retire.guest != NULL) {
        answer(c, ERR_CANCELLED, "it is stopping");
    }
}

/* -- the member that requests the removal -- */

struct retire_call {
    cluster_done_cb cb;
    void *arg;
};

static void on_reply(void *arg, enum err e, const void *reply)
{
    struct retire_call a = *(struct retire_call *)arg;
    const Ringkeep__PeerReply *r = reply;
    free(arg);
    if (e == ERR_OK) {
        e = err_from_wire(r->error);
        a.cb(a.arg, e, r->text);
        return;
    }
    a.cb(a.arg, e, NULL);
}

enum err retire_request(
    struct cluster *c, uint64_t raft_id, struct bytes membership, cluster_done_cb cb, void *arg)
{
    Ringkeep__PeerRetire m = RINGKEEP__PEER_RETIRE__INIT;
    struct retire_call *a = malloc(sizeof *a);
    if (a == NULL) {
        return ERR_NOMEM;
    }
    *a = (struct retire_call){ cb, arg };
    m.membership.data = (uint8_t *)(uintptr_t)membership.data;
    m.membership.len = membership.size;
    const enum err e =
        peer_call(c, raft_id, FRAME_PEER_RETIRE, &m, RETIRE_MS + LIMIT_CONNECT_MS, on_reply, a);
    if (e != ERR_OK) {
        free(a);
    }
    return e;
}
