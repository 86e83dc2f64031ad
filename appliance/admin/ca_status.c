/* SPDX-License-Identifier: Apache-2.0 */
/* Names the clients that lack the new CA, and the next step of a rotation. */
#include "appliance/admin/ca_status.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/step.h"
#include "appliance/limits.h"
#include "keyring/store/rollover.h"

#include <command.pb-c.h>

#define NAMES (LIMIT_ROLLOVER_NAMES * (LIMIT_NAME + 2u) + 8u)

struct waiting {
    const Ringkeep__ClusterRow *cluster;
    unsigned count;
    char names[NAMES];
};

bool admin_ca_client_waits(const Ringkeep__ClusterRow *c, const Ringkeep__ClientRow *client)
{
    return !client->revoked && client->ca_generation != ca_of(c)->generation;
}

bool admin_ca_is_due(const struct appliance *a, const Ringkeep__ClusterRow *c)
{
    const Ringkeep__RolloverRow *smk = rollover_of(c);
    return (smk->flags & ROLLOVER_FOR_CAUSE) != 0 && !smk->aborted && smk->begin == NULL &&
           smk->generation > ca_of(c)->smk_generation &&
           clock_wall_s(a->clock) < smk->switched_s + LIMIT_CA_AFTER_SMK_S;
}

uint64_t admin_ca_overlap_left_s(const struct appliance *a, const Ringkeep__ClusterRow *c)
{
    const uint64_t now = clock_wall_s(a->clock);
    const uint64_t until = ca_of(c)->started_s + (uint64_t)LIMIT_TICKET_S;
    if (ca_of(c)->phase == CA_OVERLAP && now < until) {
        return until - now;
    }
    return 0;
}

static enum err add_client(void *arg, struct bytes key, const Ringkeep__ClientRow *client)
{
    struct waiting *w = arg;
    const size_t at = strlen(w->names);
    (void)key;
    if (admin_ca_client_waits(w->cluster, client) && w->count++ <= LIMIT_ROLLOVER_NAMES) {
        (void)snprintf(w->names + at, sizeof w->names - at, "%s%.64s", at > 0 ? ", " : "",
                       w->count > LIMIT_ROLLOVER_NAMES ? "..." : client->name);
    }
    return ERR_OK;
}

static void put_phase(struct admin_request *r, const struct waiting *w)
{
    const unsigned phase = ca_of(w->cluster)->phase;
    if (w->count > 0) {
        admin_step(
            r, ADVICE_NAMING("distribute-ca", w->names, RINGKEEP("client", "trust", "FINGERPRINT")),
            "clients without the new CA (%u): %s. %s", w->count, w->names,
            phase == CA_OVERLAP
                ? "Each learns it at its next request; if not, run there: ringkeep "
                  "client renew, or after a recovery: ringkeep client trust FINGERPRINT"
                : "Take trust_fingerprint from ringkeep ca rotate status, and run on "
                  "each: ringkeep client trust FINGERPRINT");
    } else if (phase == CA_OVERLAP) {
        admin_step(r, ADVICE("end-ca-rotation", NULL, RINGKEEP("ca", "rotate", "end")),
                   "every client has the new CA. Give tls/ca.crt to users of REST and metrics, and "
                   "12 hours after the start ");
    }
    if (phase == CA_FOR_CAUSE) {
        admin_step(r, ADVICE("reactivate-roles", NULL, NULL),
                   "a rotation for cause ends all logins and activations: activate each quorum "
                   "role again with 'ringkeep role activate'");
        admin_step(r, ADVICE("replace-secrets", NULL, RINGKEEP("ca", "rotate", "end")),
                   "replace the passwords, cloning secrets and masking keys that ringkeep ca "
                   "rotate status lists, then ");
    }
}

void admin_ca_put_next(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    if (store_view_open(r->a->store, &view) != ERR_OK || query_cluster(view, &c) != ERR_OK) {
        return;
    }
    struct waiting w = { .cluster = c };
    if (admin_ca_is_due(r->a, c)) {
        admin_step(r, ADVICE("rotate-ca", NULL, RINGKEEP("ca", "rotate", "start", "--for-cause")),
                   "whoever has the old SMK also has the CA's key; ");
    }
    if (c->ca != NULL && query_each_client(view, bytes_of(NULL, 0), add_client, &w) == ERR_OK) {
        put_phase(r, &w);
    }
}
