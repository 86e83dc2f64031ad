/* SPDX-License-Identifier: Apache-2.0 */
/* Tells an officer what a wrong password has cost, and what the next ones will. Loop thread. */
#include "appliance/command/wrong_password.h"

#include <stdio.h>

#include "appliance/task/core_port.h"
#include "keyring/store/query.h"
#include "proto/role.h"

#include <command.pb-c.h>

static bool only_delays(const struct admin_request *r)
{
    return r->role != ROLE_AUDITOR && core_port_status(r->a->port)->luna_lockout == 0;
}

/* Describes what happens after the role's last failed attempt, to warn the user in time. */
static const char *lockout_warning(const struct admin_request *r)
{
    if (only_delays(r)) {
        return "then further attempts are delayed";
    }
    switch (r->role) {
        case ROLE_HSM_SO:
            return "then this core is zeroized, which destroys all its keys and roles";
        case ROLE_AUDITOR: return "then the role is blocked for ten minutes";
        case ROLE_PO: return "then this core's cluster partition is zeroized";
        default: return "then the role is locked on this core";
    }
}

/* A sealed core cannot open the cluster's record, so it compares with the password that it last
 * saw. If that record has changed, the given password may be the current one. */
static const char *mismatch_text(const struct admin_request *r, const char **advice)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    const bool sealed = r->role >= ROLE_PO && core_port_status(r->a->port)->state == CORE_MEMBER;
    if (sealed) {
        *advice = ". If it was changed while this member was down or sealed, give the "
                  "previous password once, or let a peer unseal it";
    } else {
        *advice = "";
    }
    const bool changed =
        sealed && query_cluster_now(r->a->store, &row) == ERR_OK && row->cluster_record_version > 1;
    if (changed) {
        return "this member had another password when it was last unsealed";
    }
    return err_text(ERR_PIN_INCORRECT);
}

void admin_fail_password(struct admin_request *r, enum err e, uint64_t number)
{
    char text[LIMIT_ERROR_TEXT];
    const char *advice = NULL, *mismatch = mismatch_text(r, &advice);
    const unsigned long long n = number & CORE_WRONG_VALUE;
    if ((number & CORE_WRONG_SPARED) != 0) {
        advice = "; the core has refused this password before, so it was not counted";
    }
    if (e == ERR_PIN_WAIT) {
        (void)snprintf(text, sizeof text, "%s: %llu seconds", err_text(e), n);
    } else if ((number & CORE_WRONG_ERASED) != 0) {
        (void)snprintf(text, sizeof text,
                       "%s; that was the last attempt, so this core is zeroized and has lost the "
                       "cluster's keys; other members keep theirs, so do not try this password "
                       "there; for the way back, run: ringkeep status",
                       mismatch);
    } else if (n == 0 && only_delays(r)) {
        (void)snprintf(text, sizeof text, "%s; further attempts are delayed%s", mismatch, advice);
    } else if (n == 0) {
        (void)snprintf(text, sizeof text, "%s; that was the last attempt: see ringkeep hsm roles%s",
                       mismatch, advice);
    } else {
        (void)snprintf(text, sizeof text, "%s; %llu %s left, %s%s", mismatch, n,
                       n == 1 ? "attempt" : "attempts", lockout_warning(r), advice);
    }
    admin_fail(r, e, text);
}
