/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `cluster hold` and `cluster finalize`, which set and remove the hold on the cluster
 * version. The leader raises the version (cluster/health/raise.c). Loop thread. */
#include <stdio.h>

#include "appliance/account/custom_role.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/step.h"
#include "appliance/health/checklist/checklist.h"
#include "keyring/store/query.h"
#include "keyring/store/version_hold.h"

#include <command.pb-c.h>

#include "proto/version.h"
#include "proto/wire.h"

#define POLL_MS 100u
#define SURVEY_MS 5000u /* for the members to report their gateways */
#define RAISE_MS 15000u /* the leader's time to raise the version, including an election */

struct finalize {
    uint32_t version; /* that all members support */
    uint64_t began_ms, until_ms;
};

/* -- cluster hold -- */

static void reply_held(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!admin_view(r, &view, &row)) {
        return;
    }
    admin_number(r, "cluster_version", row->cluster_version);
    admin_text(r, "version_held", "yes");
    admin_step(r, TODO("finalize", NULL, RINGKEEP("cluster", "finalize")),
               "upgrade the members; when you no longer need to roll them back, ");
    admin_done(r);
}

static void on_held(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, reply_held);
}

static void hold(struct admin_request *r)
{
    Ringkeep__AccountRolePut m = RINGKEEP__ACCOUNT_ROLE_PUT__INIT;
    char *command = wire_text("status"); /* a role cannot be empty */
    m.name = wire_text(VERSION_HOLD_ROLE);
    m.n_commands = 1;
    m.commands = &command;
    admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_PUT, &m, "saving the hold", on_held);
}

void admin_cluster_hold(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, hold);
}

/* -- cluster finalize -- */

/* Fails the request and returns false unless all members support the same version. Otherwise the
 * version would rise later, at a time that nobody has chosen. The rise to the floor needs only a
 * majority. */
static bool find_common_version(struct admin_request *r, uint32_t *out)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    char text[LIMIT_NAME + 128];
    if (appliance_is_below_floor(r->a)) {
        *out = CLUSTER_VERSION_FLOOR;
        return true;
    }
    *out = 0;
    for (unsigned i = 0; i < count; i++) {
        if (members[i].max_version > *out) {
            *out = members[i].max_version;
        }
    }
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        const bool answers = m->alive && m->max_version != 0;
        if (!answers || m->max_version < *out) {
            (void)snprintf(text, sizeof text, "nothing was changed, because member %s %s", m->name,
                           answers ? "runs an older release: upgrade it first"
                                   : "does not answer: start it, or delete it if it is lost");
            admin_fail(r, ERR_WRONG_STATE, text);
            return false;
        }
    }
    return true;
}

static void await_raise(struct admin_request *r)
{
    const struct finalize *f = r->state;
    const uint32_t version = cluster_version(r->a->cluster);
    if (version >= f->version) {
        admin_number(r, "cluster_version", version);
        admin_text(r, "version_held", "no");
        admin_done(r);
    } else if (clock_mono_ms(r->a->clock) >= f->until_ms) {
        admin_fail(r, ERR_TIMEOUT,
                   "the cluster version is not held, but has not risen yet: it rises once the "
                   "leader reaches every member; see ringkeep status");
    } else {
        admin_later(r, POLL_MS, await_raise);
    }
}

static void on_released(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, await_raise);
}

/* Whether the command raises the version to one whose keys a gateway of an earlier release cannot
 * all use. The rise to the floor must not depend on gateways, which cannot connect before it. */
static bool concerns_gateways(const struct admin_request *r, uint32_t version)
{
    return version > cluster_version(r->a->cluster) && !appliance_is_below_floor(r->a);
}

/* Fails the request and returns false if there is such a gateway. */
static bool check_gateway(struct admin_request *r)
{
    const char *old = checklist_old_gateway(r->a);
    char text[LIMIT_NAME + 128];
    if (old == NULL) {
        return true;
    }
    (void)snprintf(text, sizeof text,
                   "nothing was changed, because %s runs an older release, and could not use new "
                   "keys: upgrade or stop it first",
                   old);
    admin_fail(r, ERR_WRONG_STATE, text);
    return false;
}

static void end_hold(struct admin_request *r)
{
    Ringkeep__AccountRoleDelete m = RINGKEEP__ACCOUNT_ROLE_DELETE__INIT;
    struct finalize *f = r->state;
    f->until_ms = clock_mono_ms(r->a->clock) + RAISE_MS;
    if (version_hold_is(r->a->store, false)) {
        await_raise(r);
        return;
    }
    m.name = wire_text(VERSION_HOLD_ROLE);
    admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_DELETE, &m, "removing the hold",
                  on_released);
}

static void await_gateways(struct admin_request *r)
{
    const struct finalize *f = r->state;
    if (!checklist_has_heard_all(r->a, f->began_ms) &&
        clock_mono_ms(r->a->clock) < f->began_ms + SURVEY_MS) {
        admin_later(r, POLL_MS, await_gateways);
    } else if (check_gateway(r)) {
        end_hold(r);
    }
}

static void finalize(struct admin_request *r)
{
    struct finalize *f = admin_state(r, sizeof *f, NULL);
    if (f == NULL || !find_common_version(r, &f->version)) {
        return;
    }
    f->began_ms = clock_mono_ms(r->a->clock);
    if (concerns_gateways(r, f->version)) {
        await_gateways(r);
    } else {
        end_hold(r);
    }
}

/* Below the floor the core is sealed and cannot check a password, so floor_check admits only root.
 */
void admin_cluster_finalize(struct admin_request *r)
{
    if (appliance_is_below_floor(r->a)) {
        admin_quorum(r, finalize);
    } else {
        admin_act(r, "po", ROLE_PO, finalize);
    }
}

void admin_cluster_finalize_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    const uint32_t version = cluster_version(r->a->cluster);
    uint32_t common = 0;
    if (!find_common_version(r, &common) || !admin_view(r, &view, NULL) ||
        !admin_require(r, custom_role_check_unused(view, VERSION_HOLD_ROLE))) {
        return;
    }
    if (concerns_gateways(r, common) && !check_gateway(r)) {
        return;
    }
    if (appliance_is_below_floor(r->a)) {
        admin_preview(r,
                      "end the hold, so that the cluster version rises from %u to %u now, and "
                      "again once every member has this release; each rise rules out a rollback",
                      version, common);
    } else if (common > version) {
        admin_preview(r, "raise the cluster version from %u to %u, which rules out a rollback",
                      version, common);
    } else {
        admin_preview(r, "leave the cluster version at %u, and let the next upgrade raise it",
                      version);
    }
}
