/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `policy list` and `policy set` for this member's core. A keyring's policies are read-only
 * here; its KRSO sets them through the client listener. Loop thread. */
#include "appliance/admin/relay.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/backup/backup.h"
#include "keyring/store/deleted.h"
#include "keyring/store/query.h"
#include "proto/policy.h"
#include "proto/role.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* -- list ---------------------------------------------------------------------------- */

static void on_policies(struct admin_request *r, const struct core_reply *core)
{
    admin_data(r, "core", core->section[CORE_OUT(POLICIES, core)]);
    if (core->section[CORE_OUT(POLICIES, keyring)].size > 0) {
        admin_data(r, "keyring", core->section[CORE_OUT(POLICIES, keyring)]);
        admin_data(r, "effective", core->section[CORE_OUT(POLICIES, effective)]);
        admin_number(r, "version", core->number);
    }
    admin_done(r);
}

static void list_policies(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct core_request q = { .command = CORE_POLICIES };
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (admin_argument(r, "keyring") != NULL) {
        if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, id) ||
            !admin_require(r, query_keyring(view, id, &row))) {
            return;
        }
        q.section[CORE_IN(POLICIES, record)] = wire_bytes(row->record);
        q.mechanism = deleted_grace_days(row, cluster_version(r->a->cluster));
    }
    admin_core(r, &q, "reading the HSM policies", on_policies);
}

void admin_policy_list(struct admin_request *r)
{
    if (admin_relay(r)) {
        return;
    }
    if (admin_argument(r, "keyring") != NULL) {
        admin_read_barrier(r, list_policies);
    } else {
        list_policies(r);
    }
}

/* -- set ------------------------------------------------------------------------------- */

static void put_verdicts(struct admin_request *r, const struct core_reply *core, bool done)
{
    admin_data(r, "verdicts", core->section[CORE_OUT(POLICY_CORE, verdicts)]);
    admin_data(r, "word", bytes_of("", 0)); /* the command line of 1.0.0 requires it */
    admin_number(r, "done", done ? 1 : 0);
}

static void on_set(struct admin_request *r, const struct core_reply *core)
{
    put_verdicts(r, core, true);
    admin_refresh(r, admin_done);
}

static void ask_core(struct admin_request *r, unsigned flags, admin_core_cb cb)
{
    struct core_request q = { .command = CORE_POLICY_CORE, .handle = r->handle, .number = flags };
    (void)admin_argument_data(r, "changes", &q.section[CORE_IN(POLICY_CORE, changes)]);
    admin_core(r, &q, "setting the HSM policies", cb);
}

static bool is_possible(const struct core_reply *core)
{
    struct policy_verdicts v;
    bool possible =
        policy_change_decode_verdicts(core->section[CORE_OUT(POLICY_CORE, verdicts)], &v) == ERR_OK;
    for (unsigned i = 0; possible && i < v.count; i++) {
        possible = v.row[i].error == ERR_OK;
    }
    return possible;
}

/* Applies the change if the core's dry run passed. Otherwise, or if only a dry run was requested,
 * replies with each policy's verdict. */
static void on_evaluated(struct admin_request *r, const struct core_reply *core)
{
    if (admin_argument(r, "dry_run") != NULL || !is_possible(core)) {
        put_verdicts(r, core, false);
        admin_done(r);
        return;
    }
    ask_core(r, 0, on_set);
}

static void set_logged_in(struct admin_request *r)
{
    ask_core(r, CORE_DRY_RUN, on_evaluated);
}

static bool sets(const struct policy_changes *c, unsigned number, uint32_t value)
{
    for (unsigned i = 0; i < c->count; i++) {
        if (c->row[i].number == number && c->row[i].value == value) {
            return true;
        }
    }
    return false;
}

/* Checks what the core cannot know: that decommissioning on tamper would not erase the only copy of
 * the keys. */
static enum err check_with_cluster(const struct appliance *a, struct bytes encoded)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct policy_changes c;
    if (!cluster_is_member(a->cluster) || policy_change_decode(encoded, &c) != ERR_OK ||
        !sets(&c, POLICY_HSM_DECOMMISSION, 1)) {
        return ERR_OK;
    }
    TRY(store_view_open(a->store, &view));
    TRY(query_cluster(view, &row));
    REQUIRE(store_count(view, STORE_MEMBERS) > 1 || backups_exist(a->backups, row), ERR_ONLY_COPY);
    return ERR_OK;
}

void admin_policy_set(struct admin_request *r)
{
    struct bytes changes;
    if (!admin_argument_data(r, "changes", &changes) || changes.size == 0 ||
        changes.size > LIMIT_POLICY_CHANGES) {
        admin_fail(r, ERR_USAGE,
                   "no policy given: use --policy 33=10, or --policy 33,37 --value 10,0");
        return;
    }
    if (admin_relay(r)) {
        return;
    }
    if (admin_require(r, check_with_cluster(r->a, changes))) {
        admin_login(r, "so", ROLE_HSM_SO, set_logged_in);
    }
}
