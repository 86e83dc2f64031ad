/* SPDX-License-Identifier: Apache-2.0 */
/* `auditor init`, for this core or for the cluster. Loop thread. */
#include <stdio.h>

#include "appliance/audit/log.h"
#include "appliance/command/handlers.h"
#include "appliance/command/record_edit.h"
#include "appliance/limits.h"
#include "keyring/store/query.h"
#include "proto/audit/audit.h"
#include "proto/role.h"

static bool is_shared(uint32_t classes)
{
    return (classes & AUDIT_CLUSTER_AUDITOR) != 0;
}

/* Finds a live member that has the cluster's Auditor, or one that lacks it. */
static bool find_member(const struct admin_request *r, bool shared, struct cluster_member *out)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const uint32_t classes = admin_audit_classes_of(r, &members[i]);
        if (classes != 0 && is_shared(classes) == shared) {
            *out = members[i];
            return true;
        }
    }
    return false;
}

static void put_next(struct admin_request *r)
{
    struct cluster_member m;
    char text[sizeof m.name + 224];
    if (find_member(r, true, &m) && find_member(r, false, &m)) {
        (void)snprintf(text, sizeof text,
                       "%s does not have the cluster's Auditor: unseal it, or have its own Auditor "
                       "change to the password of the cluster's there: ringkeep auditor password",
                       m.name);
        admin_text(r, "next", text);
    }
}

static void put_members(struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const uint32_t classes = admin_audit_classes_of(r, &members[i]);
        const char *known = is_shared(classes) ? "yes" : "no";
        admin_row_begin(r);
        admin_text(r, "member", members[i].name);
        admin_text(r, "cluster_auditor", classes == 0 ? "unknown" : known);
        admin_row_end(r);
    }
}

static void await_members(struct admin_request *r)
{
    const uint64_t *until_ms = r->state;
    struct cluster_member m;
    if (find_member(r, false, &m) && clock_mono_ms(r->a->clock) < *until_ms) {
        admin_later(r, LIMIT_AUDIT_RETRY_MS, await_members);
        return;
    }
    put_next(r);
    put_members(r);
    admin_done(r);
}

static void on_shared(struct admin_request *r, const struct core_reply *core)
{
    uint64_t *until_ms = admin_state(r, sizeof *until_ms, NULL);
    (void)core;
    if (until_ms != NULL) {
        *until_ms = clock_mono_ms(r->a->clock) + LIMIT_AUDIT_CLASSES_MS;
        task_extend(&r->task, LIMIT_REQUEST_MS);
        await_members(r);
    }
}

static void on_login(struct admin_request *r, const struct core_reply *core)
{
    const struct core_request q = { .command = CORE_AUDITOR_SHARE };
    r->handle = core->number;
    admin_record_edit(r, NULL, &q, "this member has the Auditor, but passing it on", on_shared);
}

static void create(struct admin_request *r, struct core_request *q, admin_core_cb cb)
{
    if (admin_envelope(r, "auditor", &q->section[CORE_IN(AUDITOR_INIT, challenge)],
                       &q->section[CORE_IN(AUDITOR_INIT, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the password envelope is missing or has the wrong size");
        return;
    }
    r->role = ROLE_AUDITOR;
    admin_core(r, q, "creating the Auditor", cb);
}

static void create_for_cluster(struct admin_request *r)
{
    struct core_request q = { .command = CORE_AUDITOR_INIT, .number = KEYMGR_ALL_MEMBERS };
    ROW_SCOPED struct Ringkeep__ClusterRow *row = NULL;
    if (admin_cluster_record(r, &q, &row)) {
        create(r, &q, on_login);
    }
}

void admin_auditor_init(struct admin_request *r)
{
    if (admin_argument(r, "all_members") == NULL) {
        create(r, &(struct core_request){ .command = CORE_AUDITOR_INIT }, admin_done_after_core);
    } else if (admin_require(r, appliance_state_check(r->a, CORE_AUTHORIZED))) {
        admin_quorum(r, create_for_cluster);
    }
}
