/* SPDX-License-Identifier: Apache-2.0 */
/* Asks each keyring for its policies, whose reply has the cluster version. */
#include "client/cluster_version.h"

#include "client.pb-c.h"
#include "client/ops.h"

static enum err lower_to_own(void *arg, const struct keyring_visit *k)
{
    uint64_t *lowest = arg;
    Ringkeep__PolicyList m = RINGKEEP__POLICY_LIST__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(k->id, POLICY_LIST, m),
                                .request_ms = LIMIT_REQUEST_MS };
    const enum err e = client_call_run(k->client, &r);
    if (e == ERR_OK && r.reply->cluster_version < *lowest) {
        *lowest = r.reply->cluster_version;
    }
    message_drop(&r.arena);
    return e;
}

enum err client_cluster_version(struct ringkeep_client *c,
                                const uint8_t keyring_id[ID_SIZE],
                                enum keyrings_rule rule,
                                uint64_t *out)
{
    *out = UINT64_MAX;
    return client_each_keyring(c, keyring_id, rule, lower_to_own, out);
}
