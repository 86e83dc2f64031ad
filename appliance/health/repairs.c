/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` says about the damage that members have repaired by themselves. Loop thread. */
#include <stdio.h>

#include "appliance/health/status.h"
#include "appliance/command/step.h"
#include "appliance/limits.h"
#include "base/repair.h"
#include "base/utc.h"

#define REPAIR_TEXT (REPAIR_CAUSE + 64u)

static const char *describe(const struct repair *one, char out[REPAIR_TEXT])
{
    char found[32];
    (void)utc_format(one->time_s, UTC_RFC3339, found, sizeof found);
    (void)snprintf(out, REPAIR_TEXT, "%s %s: %s", found, repair_name(one->kind), one->cause);
    return out;
}

void status_put_repairs(struct admin_request *r)
{
    struct repair_history h;
    char text[REPAIR_TEXT];
    repair_get(&h);
    admin_number(r, "repairs", h.total);
    for (unsigned i = h.count; i-- > 0;) {
        admin_text(r, "repair", describe(&h.latest[i], text));
    }
}

static bool is_recent(const struct admin_request *r, uint64_t time_s)
{
    return time_s != 0 && time_s + LIMIT_REPAIR_SHOWN_S > clock_wall_s(r->a->clock);
}

void status_put_next_repairs(struct admin_request *r)
{
    struct repair_history h;
    struct cluster_member members[LIMIT_MEMBERS];
    char last[REPAIR_TEXT];
    repair_get(&h);
    const struct repair *own = repair_last_damage(&h);
    if (own != NULL && is_recent(r, own->time_s)) {
        admin_step(r, ADVICE("test-disk", NULL, NULL),
                   "test this member's disk, and replace it if this recurs: the member has had "
                   "to repair itself (%s)",
                   describe(own, last));
    }
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (!members[i].self && is_recent(r, members[i].repaired_s)) {
            admin_step(r, ADVICE("test-disk", members[i].name, NULL),
                       "test the disk of %.*s: that member has had to repair itself, and "
                       "'ringkeep status' there gives the cause",
                       (int)LIMIT_NAME, members[i].name);
        }
    }
}
