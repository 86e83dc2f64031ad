/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the running gateway which limits it has met, and counts what its keyrings store. */
#include "gateway/setup/limits_check.h"

#include "base/log.h"
#include "client/include/ringkeep_named.h"
#include "gateway/common/capacity.h"
#include "gateway/kmip/registry.h"
#include "gateway/setup/finding.h"
#include "http/fetch.h"

static bool is_near(uint64_t count, uint64_t maximum)
{
    return count * 100 >= maximum * GATEWAY_NEAR_PERCENT;
}

static void warn_reached(const struct gateway *g)
{
    char url[GATEWAY_MONITORING_URL];
    json_auto_t *answer = NULL;
    struct fetch f = { .url = url, .ca_pem = "", .bearer = "" };
    if (gateway_monitoring_url(g->config, "/limits", url)) {
        answer = fetch_json(&f);
    }
    if (answer == NULL) {
        log_info("cannot ask the running gateway for /limits at [monitoring] listen on loopback; "
                 "its log names any limit that it has reached");
    }
    const json_t *reached = json_object_get(answer, "reached");
    for (size_t i = 0; i < json_array_size(reached); i++) {
        const char *text = json_string_value(json_array_get(reached, i));
        if (text != NULL) {
            setup_finding(FOUND(FINDING_WARNING, "limit-reached", NULL), "%s", text);
        }
    }
}

static bool count_application(void *count, const struct ringkeep_record *r)
{
    if (bytes_start_with(bytes_of_text(r->name), KMIP_REGISTRY_PREFIX)) {
        ++*(unsigned *)count;
    }
    return true;
}

static int warn_applications(const struct gateway_mount *m)
{
    unsigned count = 0;
    const int e = ringkeep_record_list(m->client, m->keyring_id, KMIP_APPLICATION_SPACE, 0,
                                       count_application, &count);
    if (is_near(count, LIMIT_KMIP_CLIENTS)) {
        setup_finding(
            FOUND(FINDING_WARNING, "near-limit", m->config->keyring),
            "the keyring %s has %u of at most %u KMIP applications: remove unused ones with "
            "'ringkeep app remove NAME --kmip'",
            m->config->keyring, count, LIMIT_KMIP_CLIENTS);
    }
    return e;
}

/* A key that cannot be read is no finding about limits. */
static bool warn_versions(void *mount, const struct ringkeep_record *r)
{
    const struct gateway_mount *m = mount;
    struct ringkeep_named *key = NULL;
    if (ringkeep_named_get(m->client, m->keyring_id, r->name, 0, &key) != RINGKEEP_OK) {
        return true;
    }
    const uint32_t oldest = key->settings.min_available_version;
    const uint32_t count = key->latest_version - (oldest > 0 ? oldest - 1 : 0);
    if (is_near(count, RINGKEEP_NAMED_VERSIONS)) {
        setup_finding(
            FOUND(FINDING_WARNING, "near-limit", r->name),
            "mount %s: the key '%s' has %u of at most %u versions: rewrap its data and trim "
            "old ones, or its rotations will fail",
            m->config->name, r->name, count, RINGKEEP_NAMED_VERSIONS);
    }
    ringkeep_named_free(key);
    return true;
}

enum err setup_limits_check(struct gateway *g)
{
    if (gateway_is_running(g)) {
        warn_reached(g);
    }
    for (struct gateway_mount *m = g->mounts; m < g->mounts + g->mount_count; m++) {
        int e;
        if (g->config->kmip.applications && m == gateway_mount_find(g, g->config->kmip.mount)) {
            e = warn_applications(m);
        } else {
            e = ringkeep_named_list(m->client, m->keyring_id, 0, warn_versions, m);
        }
        if (e != RINGKEEP_OK) {
            log_error("mount %s: cannot count what it stores: %s %s", m->config->name,
                      ringkeep_error_text(e), ringkeep_last_text());
            return (enum err)e;
        }
    }
    return ERR_OK;
}
