/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a request needs a read index. Concurrent requests share one (cluster/log/reads.c).
 */
#include "appliance/request/current.h"

#include "appliance/request/dispatch.h"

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

enum err current_check(const struct request *r)
{
    REQUIRE((r->flags & FRAME_IF_CURRENT) == 0 ||
                cluster_currency(r->a->cluster) == CLUSTER_CURRENT,
            ERR_BEHIND);
    return ERR_OK;
}

/* Decides whether a request that no majority has confirmed is answered from the local state. */
static enum err check_unconfirmed(const struct request *r)
{
    TRY(current_check(r));
    REQUIRE(cluster_currency(r->a->cluster) != CLUSTER_CURRENT, ERR_LAGGING);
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
    if (cluster_currency(r->a->cluster) != CLUSTER_CURRENT) {
        return !request_require(r, check_unconfirmed(r));
    }
    if (request_require(r, ahead_begin(r->client->ahead, r->client->share))) {
        r->later_cb = again;
        request_read_within(r, CLUSTER_CURRENT_MS, on_confirmed);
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
