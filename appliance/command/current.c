/* SPDX-License-Identifier: Apache-2.0 */
/* Lets admin commands see every acknowledged write while there is a majority, and the local state
 * at once while there is none (docs/internals/replication.md 30). Loop thread. */
#include "appliance/command/access.h"
#include "appliance/command/request.h"

#include <admin.pb-c.h>

static void on_caught_up(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    (void)index;
    r->outdated = e != ERR_OK && cluster_currency(r->a->cluster) != CLUSTER_UNCONFIRMED;
    r->next(r);
}

static void confirm(struct admin_request *r, admin_cb next, replica_index_cb cb)
{
    r->next = next;
    if (cluster_currency(r->a->cluster) == CLUSTER_CURRENT) {
        task_await_confirmed(&r->task, cluster_read_index, 0, LIMIT_READ_BARRIER_MS, cb);
    } else {
        cb(r, ERR_NO_QUORUM, 0);
    }
}

void admin_catch_up(struct admin_request *r, admin_cb next)
{
    const Ringkeep__AdminRequest *m = r->message;
    char text[256];
    if ((r->row->state >= CORE_MEMBER && m->n_arguments > 0) ||
        access_check(r->a->store, r->who, r->row, text, sizeof text) != ERR_OK) {
        confirm(r, next, on_caught_up);
    } else {
        next(r);
    }
}

/* A program can repeat its request elsewhere. An operator may be here to repair this member. */
static void on_seen(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    const bool behind = cluster_currency(r->a->cluster) == CLUSTER_BEHIND;
    if (e != ERR_OK && behind && r->who->kind == ADMIN_HTTPS && !r->who->browser) {
        admin_fail(r, ERR_BEHIND, NULL);
        return;
    }
    if (e != ERR_OK) {
        admin_text(r, "as_of",
                   behind ? "this member's local state, which may be stale: it is behind the others"
                          : "this member's local state, which may be stale: there is no quorum");
    }
    on_caught_up(r, e, index);
}

/* A member that has just started gets the time for its first confirmation. */
void admin_read_barrier(struct admin_request *r, admin_cb next)
{
    if (cluster_is_confirmed(r->a->cluster)) {
        confirm(r, next, on_seen);
        return;
    }
    r->next = next;
    task_await_confirmed(&r->task, cluster_read_index, 0, LIMIT_READ_BARRIER_MS, on_seen);
}
