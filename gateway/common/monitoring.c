/* SPDX-License-Identifier: Apache-2.0 */
/* The monitoring endpoint: /metrics, /live and /ready over plain HTTP. */
#include "base/log.h"
#include "base/syserr.h"
#include "gateway/limits.h"
#include "gateway/services.h"
#include "gateway/common/writer.h"
#include "http/http.h"

bool gateway_is_ready(const struct gateway *g)
{
    bool ready = access_log_works(g->log);
    for (size_t i = 0; i < g->mount_count; i++) {
        ready = ready && g->mounts[i].healthy;
    }
    return ready;
}

enum err gateway_listen(const char *section, const char *address, int *fd)
{
    const enum err e = net_listen(address, fd);
    if (e != ERR_OK) {
        log_error("[%s] listen = %s: %s", section, address,
                  e == ERR_CONFIG ? "expected IP:PORT" : syserr_text(e));
    }
    return e;
}

static void describe_gauge(struct writer *w, const char *name, const char *help)
{
    writer_format(w, "# HELP ringkeep_gateway_%s %s\n# TYPE ringkeep_gateway_%s gauge\n", name,
                  help, name);
}

static void write_gauge(struct writer *w, const char *name, const char *help, unsigned value)
{
    describe_gauge(w, name, help);
    writer_format(w, "ringkeep_gateway_%s %u\n", name, value);
}

static void write_metrics(const struct gateway *g, struct writer *w)
{
    describe_gauge(w, "mount_up", "Whether the mount is logged in and a member answers");
    for (const struct gateway_mount *m = g->mounts; m < g->mounts + g->mount_count; m++) {
        writer_format(w, "ringkeep_gateway_mount_up{mount=\"%s\"} %d\n", m->config->name,
                      m->healthy ? 1 : 0);
    }
    write_gauge(w, "access_log_up", "Whether the access log can be written",
                access_log_works(g->log));
    write_gauge(w, "requests_active", "Transit requests in progress", g->active);
    write_gauge(w, "connections", "Open transit connections",
                g->listener == NULL ? 0 : net_connections(g->listener));
    access_log_metrics(g->log, w);
}

static void on_request(void *arg, struct http_request *r)
{
    const struct gateway *g = arg;
    struct writer w = { 0 };
    struct http_response response = { .status = 200, .type = "text/plain; version=0.0.4" };
    if (r->method != HTTP_METHOD_GET && r->method != HTTP_METHOD_HEAD &&
        r->method != HTTP_METHOD_OPTIONS) {
        response.status = 405;
        response.headers = "Allow: GET, HEAD, OPTIONS\r\n";
    } else if (strcmp(r->path, "/metrics") == 0) {
        write_metrics(g, &w);
    } else if (strcmp(r->path, "/ready") == 0) {
        response.status = gateway_is_ready(g) ? 200 : 503;
        writer_text(&w, response.status == 200 ? "ready\n" : "not ready: see the gateway's log\n");
    } else if (strcmp(r->path, "/live") != 0) {
        response.status = 404;
        writer_text(&w, "use /metrics, /live or /ready\n");
    }
    response.status = w.failed ? 503 : response.status;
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
    TRY(gateway_listen("monitoring", g->config->monitoring, &options.fd));
    TRY(http_open(g->loop, &options, &server));
    *out = server;
    return ERR_OK;
}

static void stop_monitoring(void *service)
{
    http_close(service);
}

const struct gateway_service monitoring_service = { .open = open_monitoring,
                                                    .stop = stop_monitoring };
