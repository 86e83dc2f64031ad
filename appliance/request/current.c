/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a request needs a read index. Concurrent requests share one (cluster/log/reads.c).
 *
 * A member that is not current also confirms an absence, because the others may commit writes
 * again before that member or its client notices. Requests that arrive during one read index
 * share the next. A member sends that when the first ends, or after 5 ms. Unknown tokens need no
 * login, so REST and the gateway confirm them only at intervals of 5 ms. */
#include "appliance/request/current.h"

#include <stdlib.h>
#include <string.h>

#include "appliance/request/dispatch.h"
#include "cluster/majority.h"

bool current_serves(const struct appliance *a)
{
    return cluster_currency(a->cluster) == CLUSTER_CURRENT &&
           appliance_state_check(a, CORE_AUTHORIZED) == ERR_OK;
}

uint64_t current_map_epoch(struct appliance *a)
{
    const bool behind = cluster_currency(a->cluster) != CLUSTER_CURRENT;
    if (behind != (a->currency_changes % 2 == 1)) {
        a->currency_changes++;
    }
    return cluster_map_epoch(a->cluster) + a->ca_stage + a->currency_changes;
}

/* ERR_BEHIND would tell the client that it may have a stale answer, so it would ask again at once.
 */
static enum err refuse_as_behind(struct request *r)
{
    free(r->advice);
    r->advice = strdup("this member may lack the cluster's latest changes, so it uses no keys: use "
                       "another member, and run ringkeep status to find the cause");
    return ERR_LAGGING;
}

enum err current_check(struct request *r)
{
    const struct cluster *c = r->a->cluster;
    const enum cluster_currency currency = cluster_currency(c);
    if (currency == CLUSTER_CURRENT) {
        return ERR_OK;
    }
    REQUIRE((r->flags & FRAME_IF_CURRENT) == 0, ERR_BEHIND);
    const bool reaches_keys = r->row->state == CORE_AUTHORIZED && r->type != FRAME_KEY_RELEASE;
    if (reaches_keys && (currency == CLUSTER_BEHIND || cluster_is_starting(c))) {
        return refuse_as_behind(r);
    }
    return ERR_OK;
}

/* Decides whether a request that no majority has confirmed is answered from the local state. */
static enum err check_unconfirmed(struct request *r)
{
    const enum cluster_currency currency = cluster_currency(r->a->cluster);
    TRY(current_check(r));
    REQUIRE(currency != CLUSTER_CURRENT, ERR_LAGGING);
    REQUIRE(currency != CLUSTER_BEHIND, refuse_as_behind(r));
    REQUIRE(cluster_lacks_majority(r->a->cluster), ERR_NO_QUORUM);
    return ERR_OK;
}

static void on_confirmed(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    ahead_end(r->client->ahead, r->client->share);
    r->confirmed = e == ERR_OK;
    if (r->a->clients == NULL) { /* during shutdown, a wait can outlive the listener */
        e = ERR_CANCELLED;
    } else if (e != ERR_OK) {
        e = check_unconfirmed(r);
    }
    if (request_require(r, e)) {
        r->later_cb(r);
    }
}

bool current_confirms(struct request *r, request_cb again)
{
    if (r->confirmed || (r->flags & FRAME_LOCAL) != 0) {
        return false;
    }
    r->flags |= FRAME_LOCAL; /* a request asks only once */
    const enum cluster_currency currency = cluster_currency(r->a->cluster);
    if (currency == CLUSTER_BEHIND || cluster_lacks_majority(r->a->cluster)) {
        return !request_require(r, check_unconfirmed(r));
    }
    /* A member that is not current soon lets its client look for one that is. */
    const unsigned wait_ms =
        currency == CLUSTER_CURRENT ? CLUSTER_CURRENT_MS : LIMIT_READ_BARRIER_MS;
    if (request_require(r, ahead_begin(r->client->ahead, r->client->share))) {
        r->later_cb = again;
        request_read_within(r, wait_ms, on_confirmed);
    }
    return true;
}

static void start_over(struct request *r)
{
    request_drop_state(r);
    dispatch_again(r);
}

/* A request that has reached the core or the log cannot be repeated. */
bool current_confirms_error(struct request *r, enum err e)
{
    const bool missing = e == ERR_NOTFOUND || e == ERR_PIN_MUST_CHANGE;
    return missing && r->repeatable && !r->task.asked && r->outcome_cb == NULL && r->edit == NULL &&
           current_confirms(r, start_over);
}
