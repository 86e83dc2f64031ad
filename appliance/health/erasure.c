/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` says about a zeroized core. Loop thread. */
#include <stdio.h>

#include "appliance/health/status.h"
#include "appliance/command/step.h"
#include "appliance/task/core_port.h"
#include "base/utc.h"

static const char *const causes[CORE_ERASURES] = {
    [CORE_ERASURE_SO_LOGINS] = "by too many wrong HSM SO passwords",
    [CORE_ERASURE_PO_LOGINS] = "by too many wrong PO passwords, under HSM policy luna_lockout",
    [CORE_ERASURE_COMMAND] = "by 'ringkeep hsm zeroize'",
    [CORE_ERASURE_POLICY] = "by a destructive change of an HSM policy",
};

void status_put_next_erasure(struct admin_request *r)
{
    const struct core_status *core = core_port_status(r->a->port);
    char time[32];
    const char *remedy = "";
    if (core->erasure == CORE_ERASURE_NONE) {
        return;
    }
    if (cluster_is_member(r->a->cluster)) {
        remedy = ": if another member is unsealed, delete this member there with 'ringkeep member "
                 "delete NAME', and let it join again (docs/operations/members.md); if no member "
                 "has the keys, keep the data, and restore an SMK backup or else a full backup "
                 "(docs/operations/disaster-recovery.md)";
    }
    (void)utc_format(core->erased_s, UTC_RFC3339, time, sizeof time);
    admin_step(r, TODO("recover-erased", NULL, NULL), "this core was zeroized at %s %s%s", time,
               causes[core->erasure], remedy);
}
