/* SPDX-License-Identifier: Apache-2.0 */
/* The check `monitoring`, and the addresses at which a Prometheus on another host finds the
 * members. */
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/command/request.h"
#include "appliance/limits.h"
#include "appliance/periodic/certificate.h"
#include "appliance/state/scrapes.h"
#include "base/address.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define NEW_TOKEN "ringkeep account add-token prometheus 3650 --prometheus prometheus"
#define USUAL_PORT 9410u
#define MINUTES (LIMIT_SCRAPED_MS / 60000u)

static bool is_recent(const struct scrape *s, uint64_t now_ms)
{
    return s->from[0] != '\0' && s->at_ms + LIMIT_SCRAPED_MS > now_ms;
}

static bool is_local(const struct scrape *s)
{
    return strncmp(s->from, "127.", 4) == 0 || strcmp(s->from, "::1") == 0;
}

static void advise_listener(const struct settings *s, unsigned port, struct remark *r)
{
    const bool v6 = s->client[0] == '[';
    CHECK_APPEND(r->fix, "ringkeep setup --monitoring %s:%u%s", v6 ? "'[::]" : "0.0.0.0", port,
                 v6 ? "'" : "");
}

static void explain_silence(const struct settings *s, const struct scrape *last, struct remark *r)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (last->from[0] != '\0') {
        CHECK_APPEND(r->problem,
                     "the scraper at %s has not come for %u minutes to fetch the metrics",
                     last->from, MINUTES);
        CHECK_APPEND(r->fix, "%s", is_local(last) ? "systemctl restart prometheus" : NEW_TOKEN);
    } else if (address_split(s->monitoring_listen, host, sizeof host, &port) != ERR_OK) {
        advise_listener(s, USUAL_PORT, r); /* only REST offers them */
    } else if (settings_is_local(s->monitoring_listen)) {
        CHECK_APPEND(
            r->problem,
            "nothing has fetched the metrics, which are served only at a loopback address");
        advise_listener(s, port, r);
    } else {
        CHECK_APPEND(r->problem, "nothing has fetched the metrics since the daemon started");
        CHECK_APPEND(r->fix, NEW_TOKEN);
    }
}

void examine_monitoring(struct checklist *c, struct remark *r)
{
    const struct settings *settings = c->task.a->settings;
    const struct scrapes s = scrapes_last();
    const uint64_t now_ms = clock_mono_ms(c->task.a->clock);
    if (settings->monitoring_listen[0] == '\0' && settings->rest_listen[0] == '\0') {
        advise_listener(settings, USUAL_PORT, r);
        return;
    }
    r->is_set_up = settings->monitoring_listen[0] != '\0';
    const bool served = is_recent(&s.served, now_ms);
    if (is_recent(&s.refused, now_ms) && (!served || strcmp(s.refused.from, s.served.from) == 0)) {
        CHECK_APPEND(r->problem, "the token or certificate of the scraper at %s is refused",
                     s.refused.from);
        CHECK_APPEND(r->fix, NEW_TOKEN);
    } else if (served) {
        r->passes = true;
        CHECK_APPEND(r->examined, "%s fetched the metrics within the last %u minutes",
                     s.served.from, MINUTES);
    } else {
        r->early = now_ms - c->opened_ms < LIMIT_SCRAPED_MS;
        explain_silence(settings, &s.served, r);
    }
}

/* One token serves all members. */
void judge_monitoring(const struct evidence *e, struct verdict *v)
{
    judge_each(e, v);
    if (strcmp(v->fix, NEW_TOKEN) == 0) {
        verdict_problem(v, "; give Prometheus the files that this command writes");
        v->where = FIX_ANYWHERE;
        v->fix_on[0] = '\0';
    }
}

/* -- the addresses -- */

/* The certificate names the host of [member] client, so that is preferred. */
void scrape_target(const struct settings *s, char out[LIMIT_ADDRESS])
{
    char listen[LIMIT_ADDRESS], client[LIMIT_ADDRESS];
    unsigned port = 0, client_port = 0;
    out[0] = '\0';
    if (address_split(s->monitoring_listen, listen, sizeof listen, &port) != ERR_OK ||
        address_split(s->client, client, sizeof client, &client_port) != ERR_OK ||
        settings_is_local(s->monitoring_listen) || s->monitoring_clients[0] != '\0') {
        return;
    }
    const bool everywhere = strcmp(listen, "0.0.0.0") == 0 || strcmp(listen, "::") == 0;
    const char *host = everywhere || !address_is_ip(client) ? client : listen;
    const bool v6 = strchr(host, ':') != NULL;
    check_append(out, LIMIT_ADDRESS, "%s%s%s:%u", v6 ? "[" : "", host, v6 ? "]" : "", port);
}

enum err scrape_put_targets(struct admin_request *r,
                            const struct evidence *e,
                            const Ringkeep__ClusterRow *cluster)
{
    BUF_SCOPED ca = { 0 };
    TRY(certificate_ca(r->a, wire_bytes(cluster->ca_cert), &ca));
    admin_data(r, "ca", buf_bytes(&ca));
    if (r->a->settings->rest_certificate[0] != '\0') {
        admin_notice(r, "this member presents the certificate of [rest], so give Prometheus that "
                        "one's CA instead of the cluster's");
    }
    for (unsigned i = 0; i < e->count; i++) {
        admin_row_begin(r);
        admin_text(r, "member", e->member[i].name);
        if (e->facts[i] != NULL) {
            admin_text(r, "target", e->facts[i]->scrape_target);
        }
        admin_row_end(r);
    }
    return ERR_OK;
}
