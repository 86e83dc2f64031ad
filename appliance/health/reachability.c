/* SPDX-License-Identifier: Apache-2.0 */
/* Finds certificate and clock problems that lock clients out, for `status`. */
#include "appliance/health/reachability.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/step.h"
#include "appliance/health/service/service.h"
#include "appliance/task/core_port.h"
#include "proto/state.h"

#define TEXT 768u
#define CLOCK_AHEAD                                                                                \
    "the core refuses logins, because its time is %llu seconds ahead of this member's clock: "     \
    "correct the clock or, if it is correct, "

static bool tls_problem(const struct appliance *a, char out[TEXT])
{
    static const struct {
        const char *file, *what;
    } files[] = { { "ca.crt", "the CA certificate" }, { "server.crt", "the server certificate" } };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        char path[SETTINGS_PATH + 64];
        settings_tls_path(a->settings, files[i].file, path, sizeof path);
        const char *problem = service_certificate_problem(a, path);
        if (problem != NULL) {
            (void)snprintf(out, TEXT,
                           "%s %s: check this member's clock; once unsealed, the member "
                           "replaces certificates that were issued with a wrong date",
                           files[i].what, problem);
            return true;
        }
    }
    return false;
}

static bool login_problem(const struct appliance *a, char out[TEXT])
{
    const struct core_status *s = core_port_status(a->port);
    if (!core_port_answering(a->port) || s->clock_ahead_s == 0) {
        return false;
    }
    (void)snprintf(out, TEXT, CLOCK_AHEAD "run: ringkeep hsm clock",
                   (unsigned long long)s->clock_ahead_s);
    return true;
}

void admin_access_read(const struct appliance *a, struct health *h)
{
    h->fault[HEALTH_TLS] = tls_problem(a, h->detail[HEALTH_TLS]);
    h->fault[HEALTH_LOGINS] = login_problem(a, h->detail[HEALTH_LOGINS]);
}

void admin_access_put(struct admin_request *r)
{
    char text[TEXT];
    admin_text(r, "client_tls",
               tls_problem(r->a, text) ? text : state_access_text(STATE_ACCESS_OK));
    admin_text(r, "client_logins",
               login_problem(r->a, text) ? text : state_access_text(STATE_ACCESS_OK));
}

/* Reports a configured name that the cluster has not adopted. The member announces it
 * automatically, unless another member has it (cluster/health/address.c). */
static void put_next_name(struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const char *name = r->a->settings->name, *known = name;
    bool taken = false;
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (members[i].self) {
            known = members[i].name;
        }
        taken = taken || (!members[i].self && strcmp(members[i].name, name) == 0);
    }
    if (strcmp(known, name) != 0) {
        admin_step(r, TODO("rename", known, NULL),
                   "[member] name is %s, but the cluster knows this member as %s: %s", name, known,
                   taken ? "another member has the new name; choose another and restart"
                         : "it will be renamed as soon as a quorum is available");
    }
}

void admin_access_put_next(struct admin_request *r)
{
    char text[TEXT];
    const char *own = r->a->settings->rest_certificate;
    const char *problem = NULL;
    if (own[0] != '\0') {
        problem = service_certificate_problem(r->a, own);
    }
    if (tls_problem(r->a, text)) {
        admin_step(r, TODO("check-certificate", NULL, NULL), "%s", text);
    }
    if (login_problem(r->a, text)) {
        admin_step(r, TODO("reset-core-clock", NULL, RINGKEEP("hsm", "clock")), CLOCK_AHEAD,
                   (unsigned long long)core_port_status(r->a->port)->clock_ahead_s);
    }
    if (problem != NULL) {
        admin_step(
            r,
            TODO_NAMING("replace-rest-certificate", own, WORDS("systemctl", "reload", "ringkeep")),
            "[rest] certificate %s %s: replace it, then run: systemctl reload ringkeep", own,
            problem);
    }
    put_next_name(r);
}
