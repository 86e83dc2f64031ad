/* SPDX-License-Identifier: Apache-2.0 */
/* Lets admin commands see every acknowledged write while there is a majority, and the local state
 * at once while there is none (docs/internals/replication.md 30). Loop thread. */
#include "appliance/command/access.h"
#include "appliance/command/request.h"
#include "cluster/majority.h"
#include "keyring/store/query.h"

#include <admin.pb-c.h>
#include <command.pb-c.h>

static void on_caught_up(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    (void)index;
    r->outdated = e != ERR_OK && !cluster_lacks_majority(r->a->cluster);
    r->next(r);
}

static void confirm(struct admin_request *r, bool asks, admin_cb next, replica_index_cb cb)
{
    r->next = next;
    if (asks) {
        task_await_confirmed(&r->task, cluster_read_index, 0, LIMIT_READ_BARRIER_MS, cb);
    } else {
        cb(r, ERR_NO_QUORUM, 0);
    }
}

static enum err raise_limit(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    uint32_t *hours = arg;
    (void)key;
    if (row->has_max_stale && row->max_stale > *hours) {
        *hours = row->max_stale;
    }
    return ERR_OK;
}

/* A revoked token cannot be told from a valid one here, so accounts follow the rule for clients.
 * Their limit is the highest max_stale, so that a member can be examined while it serves keys. */
static enum err check_accounts_are_current(const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    const uint64_t stale_s = cluster_stale_s(a->cluster);
    uint32_t hours = LIMIT_MAX_STALE_H;
    REQUIRE(cluster_currency(a->cluster) != CLUSTER_BEHIND, ERR_BEHIND);
    if (stale_s > (uint64_t)hours * 3600u) {
        TRY(store_view_open(a->store, &view));
        TRY(query_each_keyring(view, bytes_of(NULL, 0), raise_limit, &hours));
    }
    REQUIRE(hours == LIMIT_STALE_FOR_EVER || stale_s <= (uint64_t)hours * 3600u, ERR_STALE);
    return ERR_OK;
}

void admin_catch_up(struct admin_request *r, admin_cb next)
{
    const Ringkeep__AdminRequest *m = r->message;
    char text[256];
    enum err e = ERR_OK;
    if (r->who->kind == ADMIN_HTTPS && !admin_is_root(r->who)) {
        e = check_accounts_are_current(r->a);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    } else if ((r->row->state >= CORE_MEMBER && m->n_arguments > 0) ||
               access_check(r->a->store, r->who, r->row, text, sizeof text) != ERR_OK) {
        const bool in_vain = cluster_currency(r->a->cluster) == CLUSTER_BEHIND ||
                             cluster_lacks_majority(r->a->cluster);
        confirm(r, !in_vain, next, on_caught_up);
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
    const struct cluster *c = r->a->cluster;
    confirm(r, cluster_currency(c) == CLUSTER_CURRENT || !cluster_is_confirmed(c), next, on_seen);
}
