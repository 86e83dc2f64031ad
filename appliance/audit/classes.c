/* SPDX-License-Identifier: Apache-2.0 */
/* `audit classes`: sets the classes of this core, then of the other members through a replicated
 * setting that each core verifies. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/audit/log.h"
#include "appliance/command/handlers.h"
#include "appliance/command/record_edit.h"
#include "appliance/command/request.h"
#include "appliance/audit/export/export.h"
#include "appliance/task/core_port.h"
#include "keyring/store/query.h"
#include "proto/audit/classes.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define NAMES 256u

struct classes {
    unsigned choice;
    uint8_t setting[AUDIT_SETTING];
    uint64_t wait_until_ms;
};

/* Lists the other live members whose audit classes differ from `choice`, and returns their number.
 * `hold` is ignored because it is set per member. */
static unsigned find_differing(const struct admin_request *r, unsigned choice, char names[NAMES])
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    const unsigned ignored = (unsigned)AUDIT_HOLD | AUDIT_LOGMANAGE | ~AUDIT_CHOICES;
    unsigned found = 0;
    names[0] = '\0';
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        const size_t used = strlen(names);
        if (!m->self && m->alive && m->audit_classes != 0 &&
            (m->audit_classes | ignored) != (choice | ignored)) {
            (void)snprintf(names + used, NAMES - used, "%s%s", found++ > 0 ? ", " : "", m->name);
        }
    }
    return found;
}

/* -- the reply -- */

static void answer(struct admin_request *r, const char *scope)
{
    const struct classes *c = r->state;
    char text[AUDIT_CHOICE_TEXT];
    audit_choice_text(c->choice, text);
    admin_text(r, "classes", text[0] == '\0' ? "none" : text);
    admin_text(r, "scope", scope);
    admin_done(r);
}

static void put_members(struct admin_request *r)
{
    const struct classes *c = r->state;
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        const bool known = m->self || (m->alive && m->audit_classes != 0);
        char text[AUDIT_CHOICE_TEXT];
        audit_choice_text(m->self ? c->choice | AUDIT_LOGMANAGE : m->audit_classes, text);
        admin_row_begin(r);
        admin_text(r, "member", m->name);
        admin_text(r, "classes", known ? text : "unknown: it applies them when it is back");
        admin_row_end(r);
    }
}

static void await_members(struct admin_request *r)
{
    const struct classes *c = r->state;
    char names[NAMES], text[NAMES + 256];
    const bool differ = find_differing(r, c->choice, names) > 0;
    if (differ && clock_mono_ms(r->a->clock) < c->wait_until_ms) {
        admin_later(r, LIMIT_AUDIT_RETRY_MS, await_members);
        return;
    }
    if (differ) {
        (void)snprintf(text, sizeof text,
                       "the audit classes of %s still differ: a sealed member applies them once it "
                       "is authorized, and a member with another Auditor only adds classes; run "
                       "this command there, too",
                       names);
        admin_text(r, "next", text);
    }
    put_members(r);
    answer(r, "cluster");
}

/* -- the cluster ------------------------------------------------------------------------------ */

static void on_applied(struct admin_request *r, const struct core_reply *core)
{
    struct classes *c = r->state;
    (void)core;
    c->wait_until_ms = clock_mono_ms(r->a->clock) + LIMIT_AUDIT_CLASSES_MS;
    await_members(r);
}

/* Applies the replicated setting to this core now; applied later, it could undo a newer local
 * one. */
static void apply_here(struct admin_request *r)
{
    const struct classes *c = r->state;
    const struct core_request q = { .command = CORE_AUDIT_CLASSES_SEEN,
                                    .section = { bytes_of(c->setting, sizeof c->setting) } };
    admin_core(r, &q, "applying the cluster's audit classes", on_applied);
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, apply_here);
}

static void propose(struct admin_request *r, const struct core_reply *core)
{
    const struct classes *c = r->state;
    Ringkeep__AuditClasses m = RINGKEEP__AUDIT_CLASSES__INIT;
    (void)core;
    m.setting = wire_array(c->setting, sizeof c->setting);
    admin_propose(r, RINGKEEP__COMMAND__OP_AUDIT_CLASSES, &m,
                  "this member has the classes, but setting them on the others", on_committed);
}

/* The cluster's Auditor first signs the classes. The setting then serves the remaining members. */
static void on_issued(struct admin_request *r, const struct core_reply *core)
{
    struct classes *c = r->state;
    const struct bytes setting = core->section[CORE_OUT(AUDIT_CLASSES_ISSUE, setting)];
    const struct core_request q = { .command = CORE_AUDITOR_SHARE,
                                    .number = audit_setting_generation(setting) };
    if (setting.size != sizeof c->setting) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    bytes_copy(c->setting, setting);
    if (core->number == KEYMGR_ALL_MEMBERS) {
        admin_record_edit(r, NULL, &q, "this member has the classes, but issuing them", propose);
    } else {
        propose(r, core);
    }
}

static void issue(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct core_request q = { .command = CORE_AUDIT_CLASSES_ISSUE, .handle = r->handle };
    if (admin_view(r, &view, &row)) {
        q.number = audit_setting_generation(wire_bytes(row->audit_classes));
        admin_core(r, &q, "this member has the classes, but issuing them", on_issued);
    }
}

/* -- this core -------------------------------------------------------------------------------- */

static void on_chosen(struct admin_request *r, const struct core_reply *core)
{
    const struct classes *c = r->state;
    (void)core;
    core_port_set_audit_classes(r->a->port, c->choice | AUDIT_LOGMANAGE | admin_audit_marks(r));
    if (r->a->audit != NULL) {
        audit_export_round(r->a->audit); /* so that `status` sees the new classes */
    }
    if (admin_argument(r, "scope") != NULL || !cluster_is_member(r->a->cluster)) {
        answer(r, "member");
    } else if (appliance_state_check(r->a, CORE_AUTHORIZED) != ERR_OK) {
        admin_text(r, "next",
                   "only this member has the classes, because it is not authorized: repeat the "
                   "command at an authorized member");
        answer(r, "member");
    } else {
        admin_read_barrier(r, issue);
    }
}

static void choose(struct admin_request *r)
{
    const char *text = admin_argument(r, "classes"), *scope = admin_argument(r, "scope");
    char bad[LIMIT_NAME] = "", class_names[AUDIT_CHOICE_TEXT], advice[AUDIT_CHOICE_TEXT + 128];
    struct classes *c = admin_state(r, sizeof *c, NULL);
    if (c == NULL) {
        return;
    }
    if (scope != NULL && strcmp(scope, "local") != 0) {
        admin_fail(r, ERR_USAGE, "separate the classes with commas; only 'local' may follow them");
        return;
    }
    if (text == NULL || audit_choice_read(text, &c->choice, bad) != ERR_OK) {
        audit_choice_text(AUDIT_CHOICES, class_names);
        (void)snprintf(advice, sizeof advice,
                       "'%s' is not an audit class: choose from %s, or give all or none", bad,
                       class_names);
        admin_fail(r, ERR_USAGE, advice);
        return;
    }
    const struct core_request q = { .command = CORE_AUDIT_CHOOSE,
                                    .handle = r->handle,
                                    .number = c->choice };
    admin_core(r, &q, "setting the audit classes", on_chosen);
}

void admin_audit_classes(struct admin_request *r)
{
    admin_login(r, "auditor", ROLE_AUDITOR, choose);
}
