/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether another member may fetch this member's state. The target must be a member, this
 * member must be a healthy source, the log must be retained (lease.c), and the store must contain
 * what the target needs. Loop thread; the connection's thread waits meanwhile. */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "cluster/limits.h"
#include "cluster/transfer/serve.h"
#include "peer.pb-c.h"

static void answer(struct serve *s, enum err e)
{
    s->asked = false;
    if (s->busy) {
        s->error = e;
        atomic_store(&s->answered, true);
    }
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct serve *s = arg;
    struct cluster *c = s->c;
    (void)index;
    answer(s, e == ERR_OK ? ERR_OK
                          : serve_set_error(s, ERR_LAGGING, "the source lags behind the log"));
    cluster_release(c);
}

static void on_granted(void *arg, enum err e, uint64_t index)
{
    struct serve *s = arg;
    if (e != ERR_OK) {
        s->lease = NULL;
        answer(s, serve_set_error(s, e,
                                  e == ERR_FULL
                                      ? "too many transfers are in progress, or the last one "
                                        "was too slow for the write rate; retrying"
                                      : err_text(e)));
        return;
    }
    const uint64_t wanted = s->state_index > index ? s->state_index : index;
    cluster_hold(s->c);
    const enum err waits = visible_wait(s->c, wanted, LIMIT_REQUEST_MS, on_visible, s);
    if (waits != ERR_OK) {
        on_visible(s, waits, 0);
    }
}

/* Aborts the transfer because the retained log reached its limit, so that writes can continue. */
static void on_spent(void *arg)
{
    struct serve *s = arg;
    s->lease = NULL;
    if (!s->busy || atomic_load(&s->spent)) {
        return;
    }
    const uint64_t sent = atomic_load(&s->sent), size = atomic_load(&s->size);
    const uint64_t ms = cluster_now_ms(s->c) - s->began_ms + 1;
    (void)snprintf(
        s->text, sizeof s->text,
        "aborted: %llu of %llu bytes sent in %llu s while the log grew to its limit; this write "
        "rate requires more than %llu bytes per second, and the transfer reached %llu",
        (unsigned long long)sent, (unsigned long long)size, (unsigned long long)(ms / 1000),
        (unsigned long long)(size * 1000 / ms), (unsigned long long)(sent * 1000 / ms));
    log_warn("transfer to %s: %s", s->target.name, s->text);
    atomic_store(&s->spent, true);
    atomic_store(&s->stop, true);
}

/* Stops earlier connections of a target that has reconnected. Returns whether there were any. */
static bool end_older(struct serve *s)
{
    bool found = false;
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        struct serve *o = s->c->transfer->serve[i];
        if (o != s && o->busy && o->target.raft_id == s->target.raft_id) {
            atomic_store(&o->stop, true);
            found = true;
        }
    }
    return found;
}

/* Takes over a state copy that an idle slot kept for this target, so that the target can resume. */
static void take_kept_copy(struct serve *s)
{
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        struct serve *o = s->c->transfer->serve[i];
        if (o == s || o->busy || !o->has_copy || o->copy_for != s->target.raft_id) {
            continue;
        }
        serve_drop_copy(s);
        s->copy = o->copy;
        memcpy(s->sha256, o->sha256, sizeof s->sha256);
        s->has_copy = true;
        s->copy_for = o->copy_for;
        o->has_copy = false;
    }
    if (s->copy_for != s->target.raft_id) {
        serve_drop_copy(s);
    }
}

/* With less than twice the disk floor free, a member declines to be the source if another is
 * equally current and has space, because it would have to copy its entire store to that disk. */
static bool another_has_space(const struct serve *s)
{
    const struct cluster *c = s->c;
    bool found = false;
    for (unsigned i = 0; i < c->peer_count && !found; i++) {
        const struct peer *p = c->peers[i];
        found = others_is_sound(p) && p->row.raft_id != s->target.raft_id &&
                p->space == CLUSTER_SPACE_ENOUGH && p->applied_index >= s->state_index;
    }
    return found;
}

static enum err check_open(struct serve *s, char *why)
{
    struct cluster *c = s->c;
    cluster_refresh(c);
    const struct directory_row *row = directory_by_hash(&c->directory, s->hash);
    if (row == NULL || row->raft_id == c->self.raft_id) {
        return serve_set_error(s, ERR_IDENTITY, "the key belongs to no member");
    }
    s->target = *row;
    if (store_is_damaged(c->o.store)) {
        return serve_set_error(s, ERR_DAMAGED, "the source's own state is damaged");
    }
    const Ringkeep__TransferOpen *open = s->open;
    const enum err e = greet_check(c, open->hello, row, why);
    if (e != ERR_OK) {
        return serve_set_error(s, e, why);
    }
    if (c->health->leadership.space == CLUSTER_SPACE_ENOUGH || !another_has_space(s)) {
        return ERR_OK;
    }
    return serve_set_error(s, ERR_FULL,
                           "the source's disk is nearly full, another member's is not");
}

void transfer_permission_decide(void *serve)
{
    struct serve *s = serve;
    struct cluster *c = s->c;
    const Ringkeep__TransferOpen *open = s->open;
    char why[LINK_WHY] = "";
    const struct lease_callbacks on = { on_granted, on_spent, s };
    s->asked = true;
    if (c->stopped || c->replica == NULL) {
        answer(s, ERR_CANCELLED);
        return;
    }
    s->state_index = open->state_index;
    enum err e = check_open(s, why);
    if (e == ERR_OK && end_older(s)) {
        e = serve_set_error(s, ERR_BUSY, "the previous connection is still open");
    }
    if (e == ERR_OK) {
        take_kept_copy(s);
        e = lease_take(c, &s->target, &on, &s->lease);
        if (e == ERR_OK) {
            e = ERR_OK;
        } else {
            e = serve_set_error(s, e, "cannot retain the log for this transfer now");
        }
    }
    if (e != ERR_OK) {
        answer(s, e);
    }
}
