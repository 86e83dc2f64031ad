/* SPDX-License-Identifier: Apache-2.0 */
/* A daemon answers reads without its core, so they succeed with a login that has ended. A ticket
 * refresh is the cheapest request that reaches the core, and it is not audited. */
#include "client/probe.h"

#include "base/crypt/x509_chain.h"
#include "client.pb-c.h"
#include "client/link/call.h"
#include "client/link/state.h"
#include "client/route.h"

void client_probe_login(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        uint64_t timeout_ms)
{
    Ringkeep__Refresh m = RINGKEEP__REFRESH__INIT;
    struct client_request r = { CLIENT_REQUEST(keyring_id, REFRESH, m),
                                .request_ms = LIMIT_REQUEST_MS, .timeout_ms = timeout_ms };
    if (ringkeep_logged_in(c, keyring_id)) {
        (void)!client_call_run(client_route(c, keyring_id), &r);
        message_drop(&r.arena);
    }
}

int64_t client_probe_certificate(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    int64_t own_s = INT64_MAX, earliest_s = INT64_MAX;
    x509_chain_expiry(client_route(c, keyring_id)->config.certificate, &own_s, &earliest_s);
    return own_s;
}
