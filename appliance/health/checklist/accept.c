/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `status --accept` and `status --withdraw`. Both check their arguments before the PO's
 * password, and change all of the named checks or none. */
#include <stdio.h>
#include <string.h>

#include "appliance/backup/review.h"
#include "appliance/health/checklist/internal.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "base/text.h"
#include "keyring/limits.h"
#include "proto/role.h"

#include <command.pb-c.h>

#include "proto/wire.h"

_Static_assert(CHECK_COUNT <= LIMIT_FINDINGS, "the store has room for every check");

struct choice {
    bool accepts;
    bool named[CHECK_COUNT];
};

/* Fails the request and returns false unless the finding can be accepted. */
static bool choose(struct admin_request *r, struct choice *c, const char *name, size_t size)
{
    const enum check_id id = check_named(bytes_of(name, size));
    char text[LIMIT_NAME + 128];
    if (id == CHECK_COUNT) {
        (void)snprintf(
            text, sizeof text,
            "no check is named '%.*s': ringkeep status --production --verbose lists them",
            (int)(size < LIMIT_NAME ? size : LIMIT_NAME), name);
        admin_fail(r, ERR_USAGE, text);
        return false;
    }
    if (check_at(id)->kind == KIND_ESSENTIAL) {
        (void)snprintf(text, sizeof text,
                       "'%s' cannot be accepted, because that would hide every later failure",
                       check_at(id)->name);
        admin_fail(r, ERR_USAGE, text);
        return false;
    }
    c->named[id] = true;
    return true;
}

static void propose(struct admin_request *r)
{
    const struct choice *c = r->state;
    Ringkeep__FindingsMark m = RINGKEEP__FINDINGS_MARK__INIT;
    char *names[CHECK_COUNT];
    for (enum check_id id = 0; id < CHECK_COUNT; id++) {
        if (c->named[id]) {
            names[m.n_checks++] = wire_text(check_at(id)->name);
        }
    }
    m.checks = names;
    if (c->accepts) {
        m.account = wire_text(r->who->account);
        m.reason = wire_text(admin_argument(r, "reason"));
    }
    admin_propose(r, RINGKEEP__COMMAND__OP_FINDINGS_MARK, &m, "saving the decision",
                  admin_done_when_visible);
}

static void begin(struct admin_request *r, bool accepts)
{
    const char *list = admin_argument(r, "checks");
    struct choice *c = admin_state(r, sizeof *c, NULL);
    if (c == NULL) {
        return;
    }
    c->accepts = accepts;
    if (list == NULL) {
        list = "";
    }
    do {
        const size_t size = strcspn(list, ",");
        if (!choose(r, c, list, size)) {
            return;
        }
        list += size;
    } while (*list++ == ',');
    admin_act(r, "po", ROLE_PO, propose);
}

void admin_status_accept(struct admin_request *r)
{
    const char *reason = admin_argument(r, "reason");
    if (reason != NULL && (reason[0] == '\0' || strlen(reason) > LIMIT_FINDING_REASON ||
                           text_has_control(bytes_of_text(reason)))) {
        admin_fail(r, ERR_USAGE, "the reason must be one line of 1 to 128 bytes");
        return;
    }
    if (!backup_review_accepts(r)) {
        begin(r, true);
    }
}

void admin_status_withdraw(struct admin_request *r)
{
    begin(r, false);
}
