/* SPDX-License-Identifier: Apache-2.0 */
/* Determines this member's tamper state and its replicated mark. */
#include "appliance/state/tamper.h"

#include "appliance/task/core_port.h"
#include "keyring/store/query.h"
#include "proto/state.h"

#include <command.pb-c.h>

static uint64_t own_mark(const struct appliance *a, const struct store_view *view)
{
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    uint8_t id[ID_SIZE];
    cluster_member_id(a->cluster, id);
    if (query_member(view, id, &row) != ERR_OK) {
        return 0;
    }
    return row->tamper_s;
}

/* The mark is lifted only if the core cleared that same event, or the CO unsealed it, and not
 * an unseal key. A disk image from before the event thus cannot remove the mark, or replace it with
 * a new event. */
uint64_t tamper_state_wanted(const struct appliance *a, const struct tamper_state *t)
{
    const struct cluster_core *core = core_port_cluster(a->port);
    if (t->event.time_s != 0) {
        if (t->mark_s != 0) {
            return t->mark_s;
        }
        return t->event.time_s;
    }
    const struct core_status *status = core_port_status(a->port);
    const bool cleared = status->tamper_s == t->mark_s;
    if (cleared || (core->healthy(core->impl) && status->unsealed_by_key == 0)) {
        return 0;
    }
    return t->mark_s;
}

void tamper_state_read(const struct appliance *a,
                       const struct store_view *view,
                       struct tamper_state *out)
{
    static const char *const clear[] = { "ringkeep", "tamper", "clear", NULL };
    static const char *const unseal[] = { "ringkeep", "cluster", "unseal", NULL };
    const struct core_status *core = core_port_status(a->port);
    *out = (struct tamper_state){ .name = state_tamper_text(STATE_TAMPER_NONE),
                                  .mark_s = view != NULL ? own_mark(a, view) : 0 };
    const bool held = control_load(CONTROL_HOLD, &out->event) == ERR_OK;
    if (held && out->event.op == CONTROL_DECOMMISSION) {
        out->name = state_tamper_text(STATE_TAMPER_DECOMMISSIONED);
        out->next =
            "this member is decommissioned: remove it with 'ringkeep member delete' on another "
            "member; to use the machine again, empty its data directory and set it up";
    } else if (held) {
        out->name = state_tamper_text(STATE_TAMPER_TRANSPORT);
        out->next = "this member is in secure transport mode: use 'ringkeep stm recover' as root "
                    "on its machine";
    } else if (control_load(CONTROL_PENDING, &out->event) == ERR_OK) {
        out->name = state_tamper_text(STATE_TAMPER_PENDING);
        out->next = "a tamper event stopped the core; if it does not restart, read its log, "
                    "restore its MTK and restart the member";
    } else if (core->tampered != 0) {
        out->name = state_tamper_text(STATE_TAMPER_LOCKED);
        out->next = "a tamper event locked this member: see 'ringkeep tamper show', inspect the "
                    "machine, then ";
        out->command = clear;
    } else if (tamper_state_wanted(a, out) != 0) {
        out->name = state_tamper_text(STATE_TAMPER_MARKED);
        out->next =
            "the cluster knows a tamper event that this core has not cleared, so its disk may be "
            "an "
            "older image and no peer unseals it; if you trust it, ";
        out->command = unseal;
    }
    if (core->tampered != 0) {
        out->event.time_s = core->tamper_s;
    }
}

void tamper_state_now(const struct appliance *a, struct tamper_state *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    const bool has_row =
        cluster_is_member(a->cluster) && store_view_open(a->store, &view) == ERR_OK;
    tamper_state_read(a, has_row ? view : NULL, out);
}
