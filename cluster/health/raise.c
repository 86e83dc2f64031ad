/* SPDX-License-Identifier: Apache-2.0 */
/* On the leader, raises the cluster version once every member supports a higher one, unless the
 * operator holds it (docs/internals/replication.md 8). Members announce their version in the hello,
 * so an unreachable member delays the raise. If a member joins at the same moment, the conflict is
 * refused when the command is applied. Loop thread. */
#include "base/log.h"
#include "cluster/health/internal.h"
#include "command.pb-c.h"
#include "keyring/store/version_hold.h"

#define POLL_MS 1000u

/* The highest version that all members support, including non-voting members and Raft standbys. */
static uint32_t common_version(struct cluster *c)
{
    uint32_t lowest = UINT32_MAX;
    for (unsigned i = 0; i < c->directory.count; i++) {
        const uint32_t supported = peer_max_version(c, c->directory.row[i].raft_id);
        if (supported < lowest) {
            lowest = supported;
        }
    }
    return lowest;
}

static void on_raised(void *arg, enum err e, const struct outcome *outcome)
{
    struct cluster *c = arg;
    c->health->raising.busy = false;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e == ERR_OK) {
        log_info("all members are upgraded: the cluster version is now %llu",
                 (unsigned long long)outcome->number);
    } else if (!c->stopped) {
        log_info("cannot raise the cluster version yet: %s", err_text(e));
    }
    cluster_release(c);
}

static bool is_due(struct cluster *c)
{
    cluster_refresh(c);
    return c->directory.complete && common_version(c) > c->directory.version &&
           !c->health->membership.busy && membership_is_settled(c) &&
           version_hold_is(c->o.store, false);
}

static enum err propose(struct cluster *c)
{
    Ringkeep__ClusterRaise m = RINGKEEP__CLUSTER_RAISE__INIT;
    m.version = common_version(c);
    m.membership_version = c->directory.membership_version;
    return forward_command(c, RINGKEEP__COMMAND__OP_CLUSTER_RAISE, &m, LIMIT_REQUEST_MS, on_raised,
                           c);
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    (void)index;
    if (e != ERR_OK || c->stopped || !is_due(c) || propose(c) != ERR_OK) {
        c->health->raising.busy = false;
        cluster_release(c);
    }
}

/* The log may contain a hold that the store does not show yet. The raise would then be refused, but
 * an older release stops even at a refused one. */
void raise_tick(struct cluster *c, uint64_t now_ms)
{
    struct raising *r = &c->health->raising;
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (r->busy || now_ms < r->next_ms || !s.leader_ready) {
        return;
    }
    r->next_ms = now_ms + POLL_MS;
    if (!is_due(c)) {
        return;
    }
    r->busy = true;
    cluster_hold(c);
    const enum err e = visible_wait(c, s.last_index, LIMIT_REQUEST_MS, on_visible, c);
    if (e != ERR_OK) {
        on_visible(c, e, 0);
    }
}
