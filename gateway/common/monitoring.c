/* SPDX-License-Identifier: Apache-2.0 */
/* The monitoring endpoint: /metrics, /live, /ready, /health and /limits over plain HTTP. */
#include <inttypes.h>

#include "base/clock.h"
#include "gateway/limits.h"
#include "gateway/services.h"
#include "gateway/common/writer.h"
#include "gateway/quota/table.h"
#include "http/http.h"

/* -- health -- */

#define CERTIFICATES (LIMIT_GATEWAY_MOUNTS + 3u)
struct certificate {
    const char *name, *mount;
    int64_t end_s; /* 0 if there is none */
};

static bool is_current(struct gateway_endpoint *p)
{
    return p->section != NULL && gateway_endpoint_tls(p) != NULL && !p->expired;
}

static size_t list_certificates(struct gateway *g, struct certificate out[CERTIFICATES])
{
    size_t count = 0;
    (void)is_current(&g->transit_endpoint); /* reloads changed files */
    (void)is_current(&g->kmip_endpoint);
    out[count++] = (struct certificate){ "transit", "", g->transit_endpoint.chain_s };
    out[count++] = (struct certificate){ "kmip", "", g->kmip_endpoint.chain_s };
    out[count++] = (struct certificate){ "kmip-clients", "", g->kmip_endpoint.clients_s };
    for (const struct gateway_mount *m = g->mounts; m < g->mounts + g->mount_count; m++) {
        out[count++] = (struct certificate){ "client", m->config->name, m->certificate_s };
    }
    return count;
}

static bool serves(struct gateway *g, const char *mount)
{
    const struct gateway_mount *m = gateway_mount_find(g, mount);
    return m != NULL && m->healthy && access_log_works(g->log);
}

static bool refuses_applications(const struct gateway *g)
{
    return g->config->kmip.applications && clock_boot_ms(clock_system()) >= g->kmip_ready_until_ms;
}

/* A starting gateway gets no traffic until every mount has tried to log in. */
static bool has_started(const struct gateway *g)
{
    bool started = true;
    for (size_t i = 0; i < g->mount_count; i++) {
        started = started && g->mounts[i].checked;
    }
    return started;
}

bool gateway_is_ready(struct gateway *g)
{
    return has_started(g) && is_current(&g->transit_endpoint) &&
           serves(g, g->config->transit.auth_mount);
}

static bool selects(const char *filter, const char *name)
{
    return filter[0] == '\0' || strcmp(filter, name) == 0;
}

/* Whether some protocol can serve some mount. The query may name either. */
static bool is_ready_for(struct gateway *g, const struct http_request *r)
{
    const struct gateway_config *c = g->config;
    char protocol[LIMIT_HTTP_HEAD] = "", mount[LIMIT_HTTP_HEAD] = "";
    (void)http_query(r, "protocol", protocol, sizeof protocol);
    (void)http_query(r, "mount", mount, sizeof mount);
    const bool transit = gateway_is_ready(g) && (mount[0] == '\0' || serves(g, mount));
    const bool kmip = is_current(&g->kmip_endpoint) && selects(mount, c->kmip.mount) &&
                      serves(g, c->kmip.mount) && !refuses_applications(g);
    const bool kms = selects(mount, c->kms.mount) && serves(g, c->kms.mount);
    return has_started(g) &&
           ((transit && selects(protocol, "transit")) || (kmip && selects(protocol, "kmip")) ||
            (kms && selects(protocol, "kms")));
}

static unsigned report(
    struct writer *w, bool failed, const char *subject, const char *name, const char *problem)
{
    if (failed && w != NULL) {
        writer_format(w, "%s%s%s: %s\n", subject, name[0] == '\0' ? "" : " ", name, problem);
    }
    return failed;
}

bool gateway_is_healthy(struct gateway *g, struct writer *problems)
{
    static const char unusable[] = "the changed TLS files cannot be loaded";
    struct certificate all[CERTIFICATES];
    const struct certificate *end = all + list_certificates(g, all);
    const int64_t now_s = (int64_t)clock_wall_s(clock_system());
    unsigned count = report(problems, !access_log_works(g->log), "access log", "", "not writable");
    for (const struct gateway_mount *m = g->mounts; m < g->mounts + g->mount_count; m++) {
        count +=
            report(problems, !m->healthy, "mount", m->config->name, "no login, keyring or member");
    }
    for (const struct certificate *c = all; c < end; c++) {
        count += report(problems, c->end_s != 0 && c->end_s < now_s, c->name, c->mount,
                        "a certificate has expired");
    }
    count += report(problems, g->transit_endpoint.reload_failed, "transit", "", unusable);
    count += report(problems, g->kmip_endpoint.reload_failed, "kmip", "", unusable);
    count += report(problems, refuses_applications(g), "kmip", "",
                    "no majority of the members confirms the applications");
    count += report(problems, g->kms_failing, "kms", "", "the last Status call failed");
    return count == 0;
}

/* -- metrics -- */

#define SCALAR(source, value)                                                                      \
    static void write_##source(struct gateway *g, const char *name, struct writer *w)              \
    {                                                                                              \
        writer_format(w, "%s %" PRIu64 "\n", name, (uint64_t)(value));                             \
    }
SCALAR(healthy, gateway_is_healthy(g, NULL))
SCALAR(log, access_log_works(g->log))
SCALAR(active, g->active)
SCALAR(connections, g->server == NULL ? 0 : net_connections(http_listener(g->server)))
SCALAR(memory, g->server == NULL ? 0 : http_memory_used(g->server))
SCALAR(memory_limit, g->config->transit.memory_mib << 20)

static void write_mounts(struct gateway *g, const char *name, struct writer *w)
{
    for (const struct gateway_mount *m = g->mounts; m < g->mounts + g->mount_count; m++) {
        writer_format(w, "%s{mount=\"%s\"} %d\n", name, m->config->name, m->healthy ? 1 : 0);
    }
}

static void write_certificates(struct gateway *g, const char *name, struct writer *w)
{
    struct certificate all[CERTIFICATES];
    const struct certificate *end = all + list_certificates(g, all);
    for (const struct certificate *c = all; c < end; c++) {
        if (c->end_s != 0) {
            writer_format(w, "%s{certificate=\"%s\",mount=\"%s\"} %" PRId64 "\n", name, c->name,
                          c->mount, c->end_s - (int64_t)clock_wall_s(clock_system()));
        }
    }
}

static void write_refusals(struct gateway *g, const char *name, struct writer *w)
{
    writer_format(w, "%s{protocol=\"transit\"} %" PRIu64 "\n", name, g->transit_endpoint.refusals);
    writer_format(w, "%s{protocol=\"kmip\"} %" PRIu64 "\n", name, g->kmip_endpoint.refusals);
}

static void write_limits(struct gateway *g, const char *name, struct writer *w)
{
    (void)g;
    gateway_limits_metrics(name, w);
}

static void write_requests(struct gateway *g, const char *name, struct writer *w)
{
    access_log_metrics(g->log, name, false, w);
}

static void write_items(struct gateway *g, const char *name, struct writer *w)
{
    access_log_metrics(g->log, name, true, w);
}

static void write_durations(struct gateway *g, const char *name, struct writer *w)
{
    access_log_durations(g->log, name, w);
}

struct series {
    const char *name;
    struct writer *w;
};

/* A quota's name needs no escapes. */
static void write_quota(void *arg, const char *quota, uint64_t admitted, uint64_t refused)
{
    const struct series *s = arg;
    writer_format(s->w, "%s{quota=\"%s\",result=\"admitted\"} %" PRIu64 "\n", s->name, quota,
                  admitted);
    writer_format(s->w, "%s{quota=\"%s\",result=\"refused\"} %" PRIu64 "\n", s->name, quota,
                  refused);
}

static void write_quotas(struct gateway *g, const char *name, struct writer *w)
{
    if (g->quotas != NULL) {
        quota_table_each(g->quotas, write_quota, &(struct series){ name, w });
    }
}

#define TYPE_HISTOGRAM " histogram\n"
#define TYPE_GAUGE " gauge\n"
#define TYPE_COUNTER " counter\n"
#define ALERT(...)
#define SERIES(name, type, labels, source, help)                                                   \
    writer_text(w, "# HELP " #name " " help "\n# TYPE " #name TYPE_##type);                        \
    write_##source(g, #name, w);

static void write_metrics(struct gateway *g, struct writer *w)
{
#include "gateway/common/metric.def"
}

/* -- the service -- */

static void on_request(void *arg, struct http_request *r)
{
    struct gateway *g = arg;
    struct writer w = { 0 };
    struct http_response response = { .status = 200, .type = "text/plain; version=0.0.4" };
    if (r->method != HTTP_METHOD_GET && r->method != HTTP_METHOD_HEAD &&
        r->method != HTTP_METHOD_OPTIONS) {
        response.status = 405;
        response.headers = "Allow: GET, HEAD, OPTIONS\r\n";
    } else if (strcmp(r->path, "/metrics") == 0) {
        write_metrics(g, &w);
    } else if (strcmp(r->path, "/ready") == 0) {
        response.status = is_ready_for(g, r) ? 200 : 503;
        writer_text(&w, response.status == 200 ? "ready\n" : "not ready: see the gateway's log\n");
    } else if (strcmp(r->path, "/health") == 0) {
        response.status = gateway_is_healthy(g, &w) ? 200 : 503;
        writer_text(&w, response.status == 200 ? "healthy\n" : "");
    } else if (strcmp(r->path, "/limits") == 0) {
        response.type = "application/json";
        gateway_limits_findings(&w);
    } else if (strcmp(r->path, "/live") != 0) {
        response.status = 404;
        writer_text(&w, "use /metrics, /live, /ready or /health\n");
    }
    if (w.failed) {
        response.status = 503;
    }
    response.body = buf_bytes(&w.text);
    http_reply(r, &response);
    buf_drop(&w.text);
}

static enum err open_monitoring(struct gateway *g, void **out)
{
    struct http_server *server = NULL;
    struct http_options options = { .connections = LIMIT_GATEWAY_MONITORS,
                                    .memory = LIMIT_GATEWAY_BODY,
                                    .arg = g,
                                    .request = on_request };
    if (g->config->monitoring[0] == '\0') {
        return ERR_OK;
    }
    TRY(gateway_listen(g, "monitoring", g->config->monitoring, &options.fd));
    if (!g->checking) {
        TRY(http_open(g->loop, &options, &server));
    }
    *out = server;
    return ERR_OK;
}

static void stop_monitoring(void *service)
{
    http_close(service);
}

const struct gateway_service monitoring_service = { .open = open_monitoring,
                                                    .stop = stop_monitoring };
