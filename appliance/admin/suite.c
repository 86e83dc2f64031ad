/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `cluster suite`. */
#include "appliance/admin/suite.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/record_edit.h"
#include "appliance/task/core_port.h"
#include "keyring/store/rollover.h"
#include "proto/key/pqc.h"
#include "proto/suite.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* Time for the other members to pass the new cluster record to their cores. */
#define SPREAD_MS (2u * LIMIT_KEY_CHECK_MS)

void admin_put_suite(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    admin_number(r, "suite", s->suite == SUITE_CLASSICAL ? 1 : 2);
    if (s->suite != SUITE_CLASSICAL) {
        admin_text(r, "suite_required", s->suite == SUITE_REQUIRED ? "yes" : "no");
    }
    if (s->backup_suite != 0) {
        admin_number(r, "backup_suite", s->backup_suite);
    }
}

static void report(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    const char *next = "replace what suite 1 has carried: change the passwords, then run ringkeep "
                       "smk rollover start --for-cause";
    if (s->backup_suite == 1) {
        next = err_text(ERR_SUITE_RECOVERY);
    } else if (s->suite != SUITE_REQUIRED) {
        next = "once ringkeep client doctor shows suite 2 on every client, run ringkeep cluster "
               "suite 2 --require";
    }
    admin_put_suite(r);
    admin_text(r, "next", next);
    admin_done(r);
}

static void refresh(struct admin_request *r)
{
    admin_refresh(r, report);
}

static void on_raised(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_later(r, SPREAD_MS, refresh);
}

/* Checks that every member supports ML-KEM. If not, fails the request and returns false. */
static bool check_members(struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    char text[sizeof members[0].name + 128];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if ((members[i].abilities & PQC_ML_KEM) == 0) {
            (void)snprintf(text, sizeof text,
                           "member %.*s has not reported ML-KEM: suite 2 requires OpenSSL 3.5 "
                           "(Debian 13) on every member",
                           (int)sizeof members[i].name, members[i].name);
            admin_fail(r, ERR_ABILITY, text);
            return false;
        }
    }
    return true;
}

static void raise_suite(struct admin_request *r)
{
    struct core_request q = { .command = CORE_SUITE_RAISE,
                              .number = admin_argument(r, "require") != NULL ? SUITE_REQUIRED
                                                                             : SUITE_HYBRID };
    struct bytes challenge, shares;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!check_members(r) || !admin_view(r, &view, &row)) {
        return;
    }
    if (admin_envelope(r, "shares", &challenge, &shares) == ERR_OK) {
        q.section[CORE_IN(SUITE_RAISE, challenge)] = challenge;
        q.section[CORE_IN(SUITE_RAISE, envelope)] = shares;
    }
    q.section[CORE_IN(SUITE_RAISE, recovery_smk_id)] =
        wire_bytes(rollover_of(row)->recovery_smk_id);
    q.section[CORE_IN(SUITE_RAISE, membership)] = wire_bytes(row->membership);
    admin_record_edit(r, NULL, &q, "raising the suite", on_raised);
}

static bool check_suite(struct admin_request *r)
{
    const char *suite = admin_argument(r, "suite");
    if (suite == NULL || strcmp(suite, "2") != 0) {
        admin_fail(r, ERR_USAGE,
                   "the suite must be 2: a cluster starts with suite 1 and cannot return to it");
        return false;
    }
    return true;
}

void admin_cluster_suite(struct admin_request *r)
{
    if (check_suite(r)) {
        admin_act(r, "po", ROLE_PO, raise_suite);
    }
}

void admin_cluster_suite_preview(struct admin_request *r)
{
    if (check_suite(r) && check_members(r)) {
        admin_preview(r, "switch to suite 2 permanently%s",
                      admin_argument(r, "require") != NULL
                          ? ", and lock out every client without OpenSSL 3.5"
                          : "");
    }
}
