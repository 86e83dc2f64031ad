/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `cluster clock`, which resets the cluster's time to this member's clock
 * (keyring/apply/clock.c). Cluster time otherwise only increases, so a clock that was once set to
 * the future would hold back invites, delayed roles and everything else that depends on it. Cores
 * keep their own time (`hsm clock`). Loop thread. */

#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "base/log.h"

#include <command.pb-c.h>

static void reply_result(struct admin_request *r)
{
    const uint64_t *back_s = r->state;
    log_security("cluster", "clock", "the cluster's time was set back", "OK");
    admin_number(r, "time", clock_wall_s(r->a->clock));
    admin_number(r, "back_s", *back_s);
    admin_text(r, "next",
               "each core keeps its own time: if one refuses requests because of its clock, run "
               "ringkeep hsm clock on that member");
    admin_done(r);
}

static void on_set(struct admin_request *r, const struct outcome *outcome)
{
    *(uint64_t *)r->state = outcome->number;
    admin_visible(r, outcome->index, reply_result);
}

static void set_back(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__ClusterClock m = RINGKEEP__CLUSTER_CLOCK__INIT;
    const enum err e = store_view_open(r->a->store, &view);
    m.to_s = clock_wall_s(r->a->clock);
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    } else if (store_view_stamp(view) <= m.to_s) {
        admin_fail(
            r, ERR_WRONG_STATE,
            "the cluster's time is not ahead of this member's clock: there is nothing to set back");
    } else {
        admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_CLOCK, &m, "setting the cluster's time",
                      on_set);
    }
}

/* Logs in as the CO if the request carries that password, and otherwise as the PO. */
void admin_cluster_clock(struct admin_request *r)
{
    struct bytes challenge, envelope;
    const bool co = admin_envelope(r, "co", &challenge, &envelope) == ERR_OK;
    if (admin_state(r, sizeof(uint64_t), NULL) != NULL) {
        admin_act(r, co ? "co" : "po", co ? ROLE_CO : ROLE_PO, set_back);
    }
}
