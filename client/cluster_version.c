/* SPDX-License-Identifier: Apache-2.0 */
/* Asks each keyring for its policies, whose reply has the cluster version. */
#include "client/cluster_version.h"

#include <sys/param.h>

#include "client.pb-c.h"
#include "client/ops.h"

static enum err lower_to_own(void *arg, const struct keyring_visit *k)
{
    uint64_t *lowest = arg;
    Ringkeep__PolicyList m = RINGKEEP__POLICY_LIST__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(k->id, POLICY_LIST, m),
                                .request_ms = LIMIT_REQUEST_MS };
    const enum err e = client_call_run(k->client, &r);
    if (e == ERR_OK) {
        *lowest = MIN(*lowest, r.reply->cluster_version);
        k->client->rules_since_s = r.reply->rules_since_s;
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

struct rules {
    uint64_t since_s;
    bool lacking;
};

static enum err add_rules(void *arg, const struct keyring_visit *k)
{
    struct rules *r = arg;
    uint64_t version = UINT64_MAX;
    if (k->client->rules_since_s == 0) {
        TRY(lower_to_own(&version, k));
    }
    const uint64_t since_s = k->client->rules_since_s;
    r->since_s = MAX(r->since_s, since_s);
    r->lacking = r->lacking || since_s == 0;
    return ERR_OK;
}

enum err client_rules_since(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            uint64_t *out_s)
{
    struct rules r = { 0 };
    const enum err e = client_each_keyring(c, keyring_id, KEYRINGS_REACHABLE, add_rules, &r);
    *out_s = r.lacking ? 0 : r.since_s;
    return e;
}
