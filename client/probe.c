/* SPDX-License-Identifier: Apache-2.0 */
/* A daemon answers reads without its core, so they succeed with a login that has ended. A ticket
 * refresh is the cheapest request that reaches the core, and it is not audited. */
#include "client/probe.h"

#include "base/crypt/x509_chain.h"
#include "client.pb-c.h"
#include "client/link/virtual.h"
#include "client/login.h"

static enum err probe_login(void *arg, const struct keyring_visit *k)
{
    const uint64_t *timeout_ms = arg;
    Ringkeep__Refresh m = RINGKEEP__REFRESH__INIT;
    struct client_request r = { CLIENT_REQUEST(k->id, REFRESH, m), .request_ms = LIMIT_REQUEST_MS,
                                .timeout_ms = *timeout_ms };
    if (*timeout_ms == 0 || !client_login_status(k->client, k->id).has_ticket) {
        return ERR_OK;
    }
    return client_call_run_discard(k->client, &r);
}

enum err client_probe_login(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            uint64_t timeout_ms)
{
    return client_each_keyring(c, keyring_id, KEYRINGS_REACHABLE, probe_login, &timeout_ms);
}

enum err client_check_keyring(struct ringkeep_client *c,
                              const uint8_t keyring_id[16],
                              uint64_t probe_ms,
                              struct client_health *out)
{
    *out = (struct client_health){ .member_count = 0 };
    (void)!client_probe_login(c, keyring_id, probe_ms);
    if (client_is_virtual(c, keyring_id)) {
        TRY(c->groups->supervise(c, keyring_id, out));
    } else {
        TRY(client_login_complete(c, keyring_id));
    }
    /* Like any request, this also renews the ticket when due. */
    return (enum err)ringkeep_policies(c, keyring_id, &out->policies);
}

static enum err lower_to_certificate(void *arg, const struct keyring_visit *k)
{
    int64_t *end_s = arg, own_s = INT64_MAX, earliest_s = INT64_MAX;
    x509_chain_expiry(k->client->config.certificate, &own_s, &earliest_s);
    if (own_s < *end_s) {
        *end_s = own_s;
    }
    return ERR_OK;
}

int64_t client_probe_certificate(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    int64_t end_s = INT64_MAX;
    (void)!client_each_keyring(c, keyring_id, KEYRINGS_ALL, lower_to_certificate, &end_s);
    return end_s;
}

static enum err take_first(void *arg, const struct keyring_visit *k)
{
    struct ringkeep_keyring *first = arg;
    if (first->id == NULL) {
        *first = (struct ringkeep_keyring){ k->client, k->id };
    }
    return ERR_OK;
}

struct ringkeep_keyring client_first_keyring(struct ringkeep_client *c,
                                             const uint8_t keyring_id[16])
{
    struct ringkeep_keyring first = { c, NULL };
    if (client_each_keyring(c, keyring_id, KEYRINGS_ALL, take_first, &first) != ERR_OK) {
        first.id = keyring_id;
    }
    return first;
}
