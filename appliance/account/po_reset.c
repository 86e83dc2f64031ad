/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `po allow-reset` and `po reset`. The core decides both. Loop thread. */
#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/command/record_edit.h"
#include "appliance/command/step.h"
#include "keyring/store/rollover.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static bool setting_is(struct admin_request *r, const char *value)
{
    const char *setting = admin_argument(r, "allow");
    return setting != NULL && strcmp(setting, value) == 0;
}

static void on_allowed(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_text(r, "po_reset", setting_is(r, "on") ? "yes" : "no");
    admin_text(r, "next",
               "take a backup, because a restore brings back the backup's setting: ringkeep backup "
               "create");
    admin_done(r);
}

static void allow(struct admin_request *r)
{
    struct core_request q = { .command = CORE_PO_RESET_ALLOW, .number = setting_is(r, "on") };
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (admin_view(r, &view, &row)) {
        q.section[CORE_IN(PO_RESET_ALLOW, membership)] = wire_bytes(row->membership);
        admin_record_edit(r, NULL, &q, "changing the permission", on_allowed);
    }
}

void admin_po_allow_reset(struct admin_request *r)
{
    if (!setting_is(r, "on") && !setting_is(r, "off")) {
        admin_fail(r, ERR_USAGE, "give 'on' to let the recovery shares reset the PO, or 'off'");
    } else {
        admin_act(r, "po", ROLE_PO, allow);
    }
}

static void on_reset(struct admin_request *r, const struct core_reply *core)
{
    admin_text(r, "password", "changed");
    admin_step(r, TODO("back-up-new-password", NULL, RINGKEEP("backup", "create")),
               "update the PO's line in your secrets file, and ");
    if (core->number > 0) {
        admin_text(r, "next",
                   "the shares cannot remove the existing approval rules until you set each again "
                   "with its approvers: see ringkeep approval rules");
    }
    admin_done(r);
}

static void reset(struct admin_request *r)
{
    struct core_request q = { .command = CORE_PO_RESET };
    struct bytes *in = q.section;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (admin_envelope(r, "po", &in[CORE_IN(PO_RESET, challenge)],
                       &in[CORE_IN(PO_RESET, envelope)]) != ERR_OK ||
        admin_envelope(r, "shares", &in[CORE_IN(PO_RESET, shares_challenge)],
                       &in[CORE_IN(PO_RESET, shares)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE,
                   "the request needs the envelopes 'po' and 'shares': prepare it with ringkeep "
                   "seal po reset");
        return;
    }
    if (admin_view(r, &view, &row)) {
        in[CORE_IN(PO_RESET, membership)] = wire_bytes(row->membership);
        in[CORE_IN(PO_RESET, recovery_smk_id)] = wire_bytes(rollover_of(row)->recovery_smk_id);
        admin_record_edit(r, NULL, &q, "resetting the password", on_reset);
    }
}

void admin_po_reset(struct admin_request *r)
{
    admin_quorum(r, reset);
}
