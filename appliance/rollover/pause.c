/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps administrative commands and joins away from the switch to the next SMK, which would refuse
 * what their core has sealed under the previous one. Unlike a client's request, they cannot be
 * repeated, because they have spent a challenge or an invite. So new ones wait while the switch is
 * near, and the member confirms the next SMK only when those in progress have ended. */
#include <string.h>

#include "appliance/rollover/internal.h"
#include "appliance/task/core_port.h"
#include "cluster/limits.h"

#include <command.pb-c.h>

#define DRAIN_MS 5000u /* how long the confirmation waits for commands and joins in progress */

/* A rollover that waits for a sealed or unreachable member can take any time. */
static bool switch_is_near(const struct rollover *s)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const Ringkeep__RolloverRow *r = rollover_of(s->cluster);
    if (r->begin == NULL) {
        return r->phase == ROLLOVER_RESEAL &&
               memcmp(s->current, core_port_status(s->a->port)->smk_id, ID_SIZE) != 0;
    }
    const unsigned count = cluster_members(s->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        if (!m->self && !(m->alive && m->authorized) && rollover_awaits(r, m->member_id)) {
            return false;
        }
    }
    return true;
}

void rollover_pause_round(struct rollover *s)
{
    if (!switch_is_near(s)) {
        s->pause_until_ms = 0;
    } else if (s->pause_until_ms == 0) {
        s->pause_until_ms = rollover_now(s) + LIMIT_SWITCH_PAUSE_MS;
    }
    cluster_pause_joins(s->a->cluster, s->pause_until_ms);
}

bool rollover_pause_is_quiet(const struct rollover *s)
{
    return (s->commands == 0 && !cluster_admits_member(s->a->cluster)) ||
           rollover_now(s) >= s->phases.held_ms + DRAIN_MS;
}

bool rollover_pauses_commands(const struct appliance *a)
{
    return a->rollover != NULL && rollover_now(a->rollover) < a->rollover->pause_until_ms;
}

bool rollover_awaits_own_core(const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!rollover_pauses_commands(a) || store_view_open(a->store, &view) != ERR_OK) {
        return false;
    }
    (void)rollover_serves(a, view, 0); /* notes a switch that no round has seen yet */
    return memcmp(a->rollover->current, core_port_status(a->port)->smk_id, ID_SIZE) != 0;
}

void rollover_command_begins(const struct appliance *a)
{
    if (a->rollover != NULL) {
        a->rollover->commands++;
    }
}

void rollover_command_ends(const struct appliance *a)
{
    if (a->rollover != NULL) {
        a->rollover->commands--;
    }
}
