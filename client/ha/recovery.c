/* SPDX-License-Identifier: Apache-2.0 */
/* The periodic check of a group, and its automatic recovery. */
#include <stdatomic.h>

#include "client/ha/group.h"
#include "client/probe.h"

/* Returns the members to check: all reachable ones, plus one unreachable member in rotation, so
 * that a call waits for at most one unresponsive cluster. */
static unsigned due_members(struct ha_group *g)
{
    const unsigned up = ha_reachable(g);
    unsigned bit = 0;
    for (unsigned i = 0; i < g->count && (bit & ~up) == 0; i++) {
        bit = 1u << (g->turn++ % g->count);
    }
    return up | bit;
}

/* Whether to synchronize. A difference counts once seen twice, as it may be a write in progress. */
static bool needs_repair(struct ha_group *g)
{
    const unsigned reachable = ha_reachable(g);
    HA_EACH_OF (g, reachable, m) {
        if ((reachable & m->ahead_of) != 0) {
            return true;
        }
    }
    return reachable != ha_first_of(reachable) && g->lasting > 0 &&
           (g->lasting != g->unrepaired || client_now_ms() >= g->sync_at_ms + LIMIT_HA_REFUSED_MS);
}

bool ha_recovers(const struct ha_definition *d, unsigned role)
{
    return role == RINGKEEP_ROLE_KRCO && !d->manual;
}

static void check_and_repair(struct ha_group *g)
{
    struct ringkeep_ha_sync report = { 0 };
    (void)ha_check(g, due_members(g), LIMIT_HA_SILENCE_MS, HA_ROUTINE);
    if (!ha_recovers(g->definition, g->role) || client_now_ms() < g->sync_at_ms ||
        !needs_repair(g)) {
        return;
    }
    const enum err e = ha_synchronize(g, &report);
    g->unrepaired = e == ERR_OK ? g->lasting : 0;
    g->sync_at_ms = client_now_ms() + (e != ERR_OK || report.refused > 0 ? LIMIT_HA_RETRY_MS : 0);
}

void ha_maintain(struct ha_group *g)
{
    uint64_t due = g->check_at_ms;
    if (client_now_ms() >= due &&
        atomic_compare_exchange_strong(&g->check_at_ms, &due, UINT64_MAX)) {
        check_and_repair(g);
        g->check_at_ms = client_now_ms() + LIMIT_HA_CHECK_MS;
    }
}

enum err ha_supervise(struct ha_group *g, struct client_health *out)
{
    TRY(ha_login_complete(g));
    if (atomic_exchange(&g->check_at_ms, UINT64_MAX) != UINT64_MAX) {
        check_and_repair(g);
        g->check_at_ms = client_now_ms() + LIMIT_HA_SUPERVISED_MS;
    }
    out->member_count = g->count;
    HA_EACH (g, m) {
        const int error = m->error;
        out->member[ha_index(m)].name = m->name;
        if (error != 0) {
            out->member[ha_index(m)].problem = ringkeep_error_text(error);
        } else if (g->lasting > 0 && (ha_behind(g) & m->bit) != 0) {
            out->member[ha_index(m)].problem = "behind";
        }
    }
    return ERR_OK;
}
