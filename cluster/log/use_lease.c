/* SPDX-License-Identifier: Apache-2.0 */
/* Renews this member's lease for strict keyrings while it is in use, and delays the acknowledgment
 * of strict commands until they are settled (use_lease.h). Non-voting members confirm each use
 * instead of taking a lease, so nobody waits for them. Loop thread. */
#include "cluster/log/use_lease.h"

#include <stdlib.h>

#include "base/mutant.h"
#include "cluster/limits.h"
#include "cluster/log/internal.h"
#include "peer.pb-c.h"
#include "proto/policy.h"

static uint64_t boot_ms(const struct cluster *c)
{
    if (mutant(turn_clock)) {
        return mutant_turn_ms();
    }
    return clock_boot_ms(c->o.clock);
}

static bool is_non_voting(const struct cluster *c)
{
    const struct directory_row *own = directory_by_raft_id(&c->directory, c->self.raft_id);
    return own == NULL || own->non_voting;
}

/* -- the lease ------------------------------------------------------------------------ */

static void finish_renewal(struct cluster *c, enum err e)
{
    struct leasing *l = &c->log->leasing;
    l->asking = false;
    if (e == ERR_OK) {
        c->stale = true; /* reload, so that is_non_voting sees a removal before this index */
        cluster_refresh(c);
        uint64_t from_ms;
        if (mutant(stamp_at_receipt)) {
            from_ms = boot_ms(c);
        } else {
            from_ms = l->asked_ms;
        }
        use_lease_grant(&l->lease, from_ms, l->index);
        l->renewals++;
    }
    cluster_release(c);
}

/* Reloads the members before granting the lease. This view may be the first in which this member is
 * non-voting, and index waiters are notified before on_applied. */
static void on_lease_visible(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    (void)index;
    c->stale = true;
    cluster_refresh(c);
    finish_renewal(c, c->stale ? ERR_IO : e);
}

static void on_lease_index(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    c->log->leasing.index = index;
    if (e == ERR_OK) {
        const uint64_t seen = mutant(lease_unseen) ? 0 : index;
        e = visible_wait(c, seen, LIMIT_USE_LEASE_MS, on_lease_visible, c);
    }
    if (e != ERR_OK) {
        finish_renewal(c, e);
    }
}

void leasing_renew(struct cluster *c)
{
    struct leasing *l = &c->log->leasing;
    if (mutant(old_reply)) {
        l->asked_ms = boot_ms(c);
    }
    if (l->asking || c->stopped || c->replica == NULL) {
        return;
    }
    l->asking = true;
    l->asked_ms = boot_ms(c); /* read before sending, so that delays shorten the lease */
    cluster_hold(c);
    const enum err e = reads_index(c, LIMIT_USE_LEASE_MS, on_lease_index, c);
    if (e != ERR_OK) {
        finish_renewal(c, e);
    }
}

bool leasing_covers(struct cluster *c, unsigned strict, uint64_t view_index)
{
    if (strict != POLICY_STRICT_LEASE || is_non_voting(c)) {
        return strict == POLICY_STRICT_NONE;
    }
    if (use_lease_is_due(&c->log->leasing.lease, boot_ms(c))) {
        leasing_renew(c);
    }
    if (mutant(lease_unseen)) {
        view_index = UINT64_MAX;
    }
    return use_lease_covers(&c->log->leasing.lease, boot_ms(c), view_index) || mutant_leads();
}

/* -- members that leave -- */

static bool may_lease(const struct directory *d, uint64_t raft_id)
{
    const struct directory_row *row = directory_by_raft_id(d, raft_id);
    return row != NULL && !row->non_voting;
}

void leasing_sync(struct cluster *c, const struct directory *before, const struct directory *now)
{
    bool left = !before->complete;
    for (unsigned i = 0; i < before->count && !left; i++) {
        left = !before->row[i].non_voting && !may_lease(now, before->row[i].raft_id);
    }
    if (left) {
        use_lease_left(&c->log->leasing.lease, boot_ms(c));
    }
}

/* -- settling commands -- */

struct settling {
    struct cluster *c;
    struct settling *next;
    replica_index_cb cb; /* NULL once the caller has been notified */
    void *arg;
    uint64_t index, until_ms;
    unsigned asked, holds;
    bool all; /* every possible lease holder has confirmed, or still can */
    uv_timer_t timer;
};

static void settling_release(struct settling *s)
{
    struct cluster *c = s->c;
    if (--s->holds == 0) {
        struct settling **at = &c->log->leasing.first;
        while (*at != s) {
            at = &(*at)->next;
        }
        *at = s->next;
        c->log->leasing.settling--;
        free(s);
        cluster_release(c);
    }
}

static void on_settling_closed(uv_handle_t *handle)
{
    settling_release(handle->data);
}

static void settled(struct settling *s, enum err e)
{
    replica_index_cb cb = s->cb;
    s->cb = NULL;
    if (cb != NULL) {
        uv_close((uv_handle_t *)&s->timer, on_settling_closed);
        cb(s->arg, e, s->index);
    }
}

/* Ends the wait for leases. Rechecks the boot clock, because a libuv timer may fire early. */
static void on_settling_timer(uv_timer_t *timer)
{
    struct settling *s = timer->data;
    const uint64_t now_ms = boot_ms(s->c);
    if (s->c->stopped || now_ms >= s->until_ms) {
        settled(s, s->c->stopped ? ERR_CANCELLED : ERR_OK);
        return;
    }
    (void)uv_timer_start(timer, on_settling_timer, s->until_ms - now_ms, 0);
}

static void on_peer_confirmed(void *arg, enum err e, const void *reply)
{
    struct settling *s = arg;
    const Ringkeep__PeerReply *r = reply;
    s->all = s->all && e == ERR_OK && r->error == ERR_OK;
    s->asked--;
    if (s->all && (s->asked == 0 || mutant(some_suffice))) {
        settled(s, ERR_OK);
    }
    settling_release(s);
}

static void ask_members(struct settling *s)
{
    struct cluster *c = s->c;
    Ringkeep__PeerShow m = RINGKEEP__PEER_SHOW__INIT;
    m.index = s->index;
    for (unsigned i = 0; i < c->directory.count && s->all; i++) {
        const struct directory_row *row = &c->directory.row[i];
        if (row->non_voting || row->raft_id == c->self.raft_id) {
            continue;
        }
        s->holds++;
        s->asked++;
        if (peer_call(c, row->raft_id, FRAME_PEER_SHOW, &m, LIMIT_USE_LEASE_MS, on_peer_confirmed,
                      s) != ERR_OK) {
            s->all = false;
            s->asked--;
            s->holds--;
        }
    }
}

/* Once the command is visible here, reloads the members and asks them to confirm it too. */
static void on_visible_locally(void *arg, enum err e, uint64_t index)
{
    struct settling *s = arg;
    struct cluster *c = s->c;
    (void)index;
    if (e == ERR_OK && !c->stopped && s->cb != NULL) {
        c->stale = true;
        cluster_refresh(c);
        s->all =
            c->directory.complete &&
            (use_lease_counts_all(&c->log->leasing.lease, boot_ms(c)) || mutant(removed_forgotten));
        ask_members(s);
        if (s->all && s->asked == 0) {
            settled(s, ERR_OK); /* nobody else holds leases */
        }
    }
    settling_release(s);
}

enum err leasing_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg)
{
    struct leasing *l = &c->log->leasing;
    uint64_t wait_ms = 0;
    if (!mutant_seen(index)) {
        wait_ms = use_lease_wait_ms();
    }
    if (c->stopped || l->settling >= LIMIT_SETTLING) {
        if (c->stopped) {
            return ERR_CANCELLED;
        }
        return ERR_BUSY;
    }
    struct settling *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    *s = (struct settling){
        .c = c, .cb = cb, .arg = arg, .index = index, .until_ms = boot_ms(c) + wait_ms
    };
    s->holds = 2; /* one for the timer, one for visible_wait */
    s->next = l->first;
    l->first = s;
    s->timer.data = s;
    (void)uv_timer_init(c->o.loop, &s->timer);
    l->settling++;
    cluster_hold(c);
    (void)uv_timer_start(&s->timer, on_settling_timer, wait_ms, 0);
    if (visible_wait(c, index, LIMIT_USE_LEASE_MS, on_visible_locally, s) != ERR_OK) {
        settling_release(s);
    }
    return ERR_OK;
}

/* Cancels all waits for settlement. Call after c->stopped is set. */
void leasing_stop(struct cluster *c)
{
    for (struct settling *s = c->log->leasing.first; s != NULL; s = s->next) {
        settled(s, ERR_CANCELLED);
    }
}
