/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `cluster key-grace`, and gives that grace period to new keyrings. Loop thread. */
#include <stdio.h>

#include "appliance/command/handlers.h"
#include "appliance/keyring/keyring.h"
#include "base/parse.h"
#include "keyring/store/query.h"
#include "proto/policy.h"

#include <command.pb-c.h>

/* -- the setting -- */

static void reply_days(struct admin_request *r)
{
    admin_number(r, "key_grace_days", *(const uint64_t *)r->state);
    admin_text(r, "next", "existing keyrings keep their own policy key_grace_days");
    admin_done(r);
}

static void on_saved(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, reply_days);
}

static void save(struct admin_request *r)
{
    Ringkeep__ClusterKeyGrace m = RINGKEEP__CLUSTER_KEY_GRACE__INIT;
    char text[128];
    const char *given = admin_argument(r, "days");
    uint64_t *days = r->state;
    if (given == NULL || !decimal_parse(given, LIMIT_GRACE_DAYS_MAX, days)) {
        (void)snprintf(text, sizeof text, "give the grace period as a number of days, from 0 to %u",
                       LIMIT_GRACE_DAYS_MAX);
        admin_fail(r, ERR_USAGE, text);
        return;
    }
    m.days = (uint32_t)*days;
    admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_KEY_GRACE, &m, "saving the cluster setting",
                  on_saved);
}

void admin_cluster_key_grace(struct admin_request *r)
{
    if (admin_state(r, sizeof(uint64_t), NULL) != NULL) {
        admin_act(r, "co", ROLE_CO, save);
    }
}

/* -- new keyrings -- */

bool admin_keyring_add_grace(struct admin_request *r,
                             struct bytes given,
                             struct first_policies *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct policy_changes changes;
    if (!admin_view(r, &view, &cluster)) {
        return false;
    }
    const uint32_t days = cluster->key_grace_days != 0 ? cluster->key_grace_days : LIMIT_GRACE_DAYS;
    out->changes = given; /* the core refuses them if they are malformed */
    if (policy_change_decode(given, &changes) == ERR_OK &&
        policy_change_add(&changes, POLICY_KEY_GRACE_DAYS, days) == ERR_OK) {
        out->changes = bytes_of(out->storage, policy_change_encode(&changes, out->storage));
    }
    return true;
}
