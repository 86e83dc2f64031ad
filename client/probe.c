/* SPDX-License-Identifier: Apache-2.0 */
/* A daemon answers reads without its core, so they succeed with a login that has ended. A ticket
 * refresh is the cheapest request that reaches the core, and it is not audited. */
#include "client/probe.h"

#include "base/crypt/x509_chain.h"
#include "client.pb-c.h"
#include "client/ha/group.h"
#include "client/login.h"
#include "client/route.h"

static enum err probe_login(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            uint64_t timeout_ms)
{
    Ringkeep__Refresh m = RINGKEEP__REFRESH__INIT;
    struct client_request r = { CLIENT_REQUEST(keyring_id, REFRESH, m),
                                .request_ms = LIMIT_REQUEST_MS, .timeout_ms = timeout_ms };
    if (timeout_ms == 0 || !client_login_status(c, keyring_id).has_ticket) {
        return ERR_OK;
    }
    return client_call_run_discard(client_route(c, keyring_id), &r);
}

enum err client_probe_login(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            uint64_t timeout_ms)
{
    struct ha_group *g = ha_find(c, keyring_id);
    enum err failure = ERR_OK;
    if (g == NULL) {
        return probe_login(c, keyring_id, timeout_ms);
    }
    HA_EACH_OF (g, ha_reachable(g), m) {
        const enum err e = probe_login(m->client, m->id, timeout_ms);
        if (e != ERR_OK) {
            failure = e;
        }
    }
    return failure;
}

static enum err check_group(struct ha_group *g, struct client_health *out)
{
    TRY(ha_login_complete(g));
    ha_supervise(g);
    out->member_count = g->count;
    HA_EACH (g, m) {
        const int error = m->error;
        out->member[ha_index(m)].name = m->name;
        if (error != 0) {
            out->member[ha_index(m)].problem = ringkeep_error_text(error);
        } else if (g->lasting > 0 && (ha_behind(g) & m->bit) != 0) {
            out->member[ha_index(m)].problem = "behind";
        }
    }
    return ERR_OK;
}

enum err client_check_keyring(struct ringkeep_client *c,
                              const uint8_t keyring_id[16],
                              uint64_t probe_ms,
                              struct client_health *out)
{
    struct ha_group *g = ha_find(c, keyring_id);
    *out = (struct client_health){ .member_count = 0 };
    (void)!client_probe_login(c, keyring_id, probe_ms);
    if (g != NULL) {
        TRY(check_group(g, out));
    } else {
        TRY(client_login_complete(c, keyring_id));
    }
    /* Like any request, this also renews the ticket when due. */
    return (enum err)ringkeep_policies(c, keyring_id, &out->policies);
}

static int64_t certificate_end(const struct ringkeep_client *c)
{
    int64_t own_s = INT64_MAX, earliest_s = INT64_MAX;
    x509_chain_expiry(c->config.certificate, &own_s, &earliest_s);
    return own_s;
}

int64_t client_probe_certificate(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    struct ha_group *g = ha_find(c, keyring_id);
    int64_t end_s = INT64_MAX;
    if (g == NULL) {
        return certificate_end(client_route(c, keyring_id));
    }
    HA_EACH (g, m) {
        const int64_t member_s = certificate_end(m->client);
        if (member_s < end_s) {
            end_s = member_s;
        }
    }
    return end_s;
}

struct ringkeep_keyring client_first_keyring(struct ringkeep_client *c,
                                             const uint8_t keyring_id[16])
{
    const struct ha_group *g = ha_find(c, keyring_id);
    if (g != NULL) {
        return (struct ringkeep_keyring){ g->member[0].client, g->member[0].id };
    }
    return (struct ringkeep_keyring){ client_route(c, keyring_id), keyring_id };
}
