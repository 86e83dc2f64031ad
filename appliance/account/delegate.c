/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `po delegate` and `co delegate`, which issue a delegation token: an officer's authority,
 * for a limited time and for one account. Only the recipient holds the token; the cluster keeps no
 * copy. Loop thread. */

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/state/accounts.h"
#include "base/utc.h"
#include "proto/delegation.h"

#define DEFAULT_LIFETIME_S 28800u /* 8 h */

/* Parses a lifetime such as "8h"; NULL gives the default. Returns 0 if invalid or too long. */
static uint64_t seconds_of(const char *text)
{
    if (text == NULL) {
        return DEFAULT_LIFETIME_S;
    }
    return admin_find_duration_s(text, LIMIT_DELEGATE_S);
}

static void on_delegation(struct admin_request *r, const struct core_reply *core)
{
    char text[DELEGATION_TEXT], end[32] = "";
    if (core->section[CORE_OUT(DELEGATE, token)].size != DELEGATION_SIZE) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    (void)utc_format(core->number, UTC_RFC3339, end, sizeof end);
    admin_text(r, "power", delegation_text(core->section[CORE_OUT(DELEGATE, token)].data, text));
    admin_text(r, "ends", end);
    bytes_wipe(text, sizeof text);
    admin_done(r);
}

static void delegate(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t holder[LIMIT_ACCOUNT];
    if (!admin_view(r, &view, NULL)) {
        return;
    }
    if (accounts_holder(view, admin_argument(r, "account"), holder) != ERR_OK) {
        admin_fail(r, ERR_NOTFOUND, "no such account: see ringkeep account list");
        return;
    }
    const struct core_request q = { .command = CORE_DELEGATE,
                                    .handle = r->handle,
                                    .number = seconds_of(admin_argument(r, "for")),
                                    .section = { bytes_of(holder, sizeof holder) } };
    admin_core(r, &q, "lending", on_delegation);
}

static void begin(struct admin_request *r, const char *purpose, unsigned role)
{
    if (admin_argument(r, "account") == NULL) {
        admin_fail(
            r, ERR_USAGE,
            "name the account that receives the delegation token: see ringkeep account list");
    } else if (seconds_of(admin_argument(r, "for")) == 0) {
        admin_fail(r, ERR_USAGE, "give a duration of at most one week, such as 30m, 8h or 2d");
    } else {
        admin_act(r, purpose, role, delegate);
    }
}

void admin_po_delegate(struct admin_request *r)
{
    begin(r, "po", ROLE_PO);
}

void admin_co_delegate(struct admin_request *r)
{
    begin(r, "co", ROLE_CO);
}
