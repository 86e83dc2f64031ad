/* SPDX-License-Identifier: Apache-2.0 */
/* Raises the cluster version, unless the operator holds it (docs/internals/replication.md 8). The
 * leader does so once every member supports a higher one. Members announce their version in the
 * hello, so an unreachable member delays the raise. If a member joins at the same moment, the
 * conflict is refused when the command is applied.
 *
 * The rise to the floor waits for nobody, because a member that knows less is refused anyway, and
 * deleting a lost member needs an unsealed one. Followers propose it too, since a leader of release
 * 1.0.0 would wait. Loop thread. */
#include "base/log.h"
#include "cluster/health/internal.h"
#include "command.pb-c.h"
#include "keyring/store/version_hold.h"
#include "proto/version.h"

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
        log_info("%sthe cluster version is now %llu",
                 outcome->number > CLUSTER_VERSION_FLOOR ? "all members are upgraded: " : "",
                 (unsigned long long)outcome->number);
    } else if (!c->stopped) {
        log_info("cannot raise the cluster version yet: %s", err_text(e));
    }
    cluster_release(c);
}

/* Returns the version that is due, or 0. */
static uint32_t due_version(struct cluster *c, bool leads)
{
    cluster_refresh(c);
    if (!c->directory.complete || !version_hold_is(c->o.store, false)) {
        return 0;
    }
    if (version_is_below_floor(c->directory.version)) {
        return CLUSTER_VERSION_FLOOR;
    }
    const uint32_t common = common_version(c);
    const bool settled = !c->health->membership.busy && membership_is_settled(c);
    return leads && settled && common > c->directory.version ? common : 0;
}

static enum err propose(struct cluster *c)
{
    Ringkeep__ClusterRaise m = RINGKEEP__CLUSTER_RAISE__INIT;
    struct replica_status s;
    cluster_raft_status(c, &s);
    m.version = due_version(c, s.leader_ready);
    REQUIRE(m.version != 0, ERR_REFUSED);
    m.membership_version = c->directory.membership_version;
    return forward_command(c, RINGKEEP__COMMAND__OP_CLUSTER_RAISE, &m, LIMIT_REQUEST_MS, on_raised,
                           c);
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    (void)index;
    if (e != ERR_OK || c->stopped || propose(c) != ERR_OK) {
        c->health->raising.busy = false;
        cluster_release(c);
    }
}

/* The log may contain a hold that the store does not show yet. The raise would then be refused, but
 * a member that does not know the version stops even at a refused one. */
void raise_tick(struct cluster *c, uint64_t now_ms)
{
    struct raising *r = &c->health->raising;
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (r->busy || now_ms < r->next_ms || s.leader_id == 0 || c->phase != CLUSTER_MEMBER) {
        return;
    }
    r->next_ms = now_ms + POLL_MS;
    if (due_version(c, s.leader_ready) == 0) {
        return;
    }
    r->busy = true;
    cluster_hold(c);
    const enum err e = visible_wait(c, s.last_index, LIMIT_REQUEST_MS, on_visible, c);
    if (e != ERR_OK) {
        on_visible(c, e, 0);
    }
}
