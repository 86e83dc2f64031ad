/* SPDX-License-Identifier: Apache-2.0 */
/* The check of automatic unsealing. The daemon never has the unseal key, so it relies on the report
 * of the process that does (host/auto_unseal.h). */
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/command/step.h"
#include "appliance/state/host.h"
#include "appliance/task/core_port.h"
#include "host/auto_unseal.h"
#include "proto/version.h"

#define NOT_RUNNING "ringkeep-authorize.service is enabled, but does not run"
#define PROBLEM_SHOWN 220 /* characters that fit into a remark */

static bool read_report(const struct appliance *a, struct unseal_report *out)
{
    return unseal_report_read(core_port_status(a->port)->core_id, out);
}

void examine_auto_unseal(struct checklist *c, struct remark *r)
{
    const struct appliance *a = c->task.a;
    struct unseal_report report;
    const bool runs = read_report(a, &report);
    if (runs ? report.state == UNSEAL_NOT_SET_UP : !host_unseals(a)) {
        CHECK_APPEND(r->examined, "looked for an enabled service with a key, and for --watch");
        return;
    }
    if (!runs) {
        CHECK_APPEND(r->problem, NOT_RUNNING);
        CHECK_APPEND(r->fix, "systemctl restart ringkeep-authorize");
        return;
    }
    r->passes = report.state == UNSEAL_WORKS;
    /* That wait belongs to every start, and its report outlasts it by a round. */
    r->unknown =
        report.state == UNSEAL_TESTING ||
        (report.state == UNSEAL_FAILS && strstr(report.problem, UNSEAL_AWAITS_PEERS) != NULL);
    r->early = report.state == UNSEAL_HAS_PASSWORD;
    const bool is_upgrading = cluster_version(a->cluster) < COMMAND_WITH_UNSEAL_KEYS;
    if (r->early) {
        CHECK_APPEND(r->problem, "%sautomatic unsealing still stores the CO password",
                     is_upgrading ? "until the upgrade is complete and final, " : "");
    } else if (report.state == UNSEAL_FAILS && !r->unknown) {
        CHECK_APPEND(r->problem, "automatic unsealing reports \"%.*s\"", PROBLEM_SHOWN,
                     report.problem);
    }
    if (r->early && is_upgrading) {
        CHECK_APPEND(r->fix, "ringkeep cluster finalize");
    } else if (!host_has_unseal_service()) {
        CHECK_APPEND(r->fix,
                     r->early ? "rm FILE" : "ringkeep cluster unseal --watch --co-pin-file FILE");
    }
}

/* Somebody relies on a service that is set up, whether or not it has ever passed. */
void judge_unsealing(const struct evidence *e, struct verdict *v)
{
    judge_each(e, v);
    v->is_advice = v->found;
    for (unsigned i = 0; i < e->count; i++) {
        const struct remark *r = e->facts[i] != NULL ? &e->facts[i]->own[v->id] : NULL;
        if (r != NULL) {
            v->imminent = v->imminent || r->problem[0] != '\0';
            v->is_advice = v->is_advice && (r->passes || r->unknown || r->early);
        }
    }
}

/* A new password would end automatic unsealing on a member that still stores the old one. */
void unsealing_put_advice(struct admin_request *r, const struct evidence *e)
{
    struct unseal_report report;
    bool is_due = read_report(e->a, &report) && report.password_was_stored;
    for (unsigned i = 0; is_due && i < e->count; i++) {
        const struct remark *own =
            e->facts[i] != NULL ? &e->facts[i]->own[CHECK_AUTO_UNSEAL] : NULL;
        is_due = own != NULL && !own->unknown && own->problem[0] == '\0';
    }
    if (is_due) {
        admin_step(r, ADVICE("change-co-password", NULL, RINGKEEP("co", "password")),
                   "no member stores the CO password any more, but old images of this member's "
                   "disk have it; to change it, ");
    }
}

void checklist_put_next_sealed(struct admin_request *r)
{
    struct unseal_report report;
    if (!read_report(r->a, &report) && host_unseals(r->a)) {
        admin_step(
            r, TODO("mend-auto-unseal", NULL, WORDS("systemctl", "restart", "ringkeep-authorize")),
            "automatic unsealing leaves this member sealed: " NOT_RUNNING "; ");
    } else if (report.state == UNSEAL_FAILS) {
        admin_step(r, TODO("mend-auto-unseal", NULL, NULL),
                   "unseal by hand before you change the setup; automatic unsealing leaves this "
                   "member sealed: %s",
                   report.problem);
    }
}
