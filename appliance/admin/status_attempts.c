/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` says about wrong passwords that have destroyed something, or are about to. Loop
 * thread. */
#include <stdio.h>

#include "appliance/admin/status.h"
#include "appliance/task/core_port.h"
#include "base/utc.h"
#include "keyring/store/query.h"
#include "proto/key/locked.h"
#include "proto/role.h"

static const char *const causes[CORE_ERASURES] = {
    [CORE_ERASURE_SO_LOGINS] = "by too many wrong HSM SO passwords",
    [CORE_ERASURE_PO_LOGINS] = "by too many wrong PO passwords, under HSM policy luna_lockout",
    [CORE_ERASURE_COMMAND] = "by 'ringkeep hsm zeroize'",
    [CORE_ERASURE_POLICY] = "by a destructive change of an HSM policy",
};

static void put_erasure(struct admin_request *r, const struct core_status *core)
{
    char time[32], text[640];
    const char *remedy = "";
    if (cluster_is_member(r->a->cluster)) {
        remedy = ": if another member is unsealed, delete this member there with 'ringkeep member "
                 "delete NAME', and let it join again (docs/operations/members.md); if no member "
                 "has the keys, keep the data, and restore an SMK backup or else a full backup "
                 "(docs/operations/disaster-recovery.md)";
    }
    (void)utc_format(core->erased_s, UTC_RFC3339, time, sizeof time);
    (void)snprintf(text, sizeof text, "this core was zeroized at %s %s%s", time,
                   causes[core->erasure], remedy);
    admin_text(r, "next", text);
}

void status_put_next_core_attempts(struct admin_request *r)
{
    const struct core_status *core = core_port_status(r->a->port);
    if (core->erasure != CORE_ERASURE_NONE) {
        put_erasure(r, core);
    }
    if (core->last_attempt == ROLE_HSM_SO) {
        admin_text(r, "next",
                   "the HSM SO has one attempt left, and another wrong password can zeroize this "
                   "core: correct the job or file that has the wrong one, and reset the count with "
                   "any command that takes the correct one, such as: ringkeep hsm clock");
    } else if (core->last_attempt == ROLE_PO) {
        admin_text(r, "next",
                   "the PO has one attempt left, and another wrong password zeroizes this core's "
                   "cluster keys: correct the job or file that has the wrong one, and reset the "
                   "count with any command that takes the PO's password at this member");
    }
}

static void put_keys(struct admin_request *r, const struct keys_at_risk *keys, const char *what)
{
    char id[2 * ID_SIZE + 1], others[48] = "", text[LIMIT_LABEL + 512];
    if (keys->count == 0) {
        return;
    }
    if (keys->count > 1) {
        (void)snprintf(others, sizeof others, " (the first of %u such keys)", keys->count);
    }
    (void)snprintf(text, sizeof text, "key %s of keyring %s%s: %s",
                   hex_from(bytes_of(keys->object_id, ID_SIZE), id), keys->keyring, others, what);
    admin_text(r, "next", text);
}

void status_put_next_key_attempts(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    const struct key_risks risks = key_attempts_risks(&r->a->key_attempts, view);
    put_keys(r, &risks.last_attempt,
             "one attempt is left, and more wrong authorization data can lock it permanently; "
             "correct the application or file that has the wrong data, and reset the count with "
             "'ringkeep key authorize' on a client");
    put_keys(r, &risks.locked, KEY_LOCKED_TEXT);
}
