/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/web/: web.c runs the threads, listener.c opens the
 * endpoints, request.c routes requests, and pages.c serves the monitoring pages. Everything except
 * opening and closing runs on an HTTP thread. */
#ifndef RINGKEEP_APPLIANCE_WEB_INTERNAL_H
#define RINGKEEP_APPLIANCE_WEB_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "appliance/console/console.h"
#include "appliance/limits.h"
#include "appliance/monitoring/monitoring.h"
#include "appliance/web/strangers.h"
#include "appliance/web/web.h"
#include "http/http.h"

/* The HTTP endpoints. Each has its own address, connections and rules. WEB_CONSOLE is
 * WEB_REST without TLS, on loopback. */
enum web_site { WEB_MONITORING, WEB_REST, WEB_CONSOLE, WEB_SITES };

/* A reference-counted response body that several connections can send. */
struct web_text {
    unsigned references;
    struct buf data;
};
struct web_text *web_text_new(void);       /* empty, with one reference; NULL if out of memory */
void web_text_release(struct web_text *t); /* accepts NULL */

struct web_request {
    bool reads; /* GET or HEAD */
    const char *path;
    const char *authorization; /* the header's value, or "" */
    bool authenticated;        /* the caller is authenticated for reading */
};
struct web_answer {
    unsigned status;
    const char *type;
    struct web_text *text; /* the caller must release it */
};

struct web_endpoint {
    struct web *w;
    enum web_site site;
    struct http_server *server; /* NULL until the endpoint is open */
    struct tls_context *tls;    /* NULL for plain HTTP, or if loading failed */
    struct timespec loaded;     /* modification time of the loaded certificate */
    bool failure_logged;
};

/* While `running` is set, the fields after `thread` belong to that thread. */
struct web_scrape {
    bool running;
    pthread_t thread;
    struct monitoring_snapshot snapshot;
    struct buf text;
    enum err result;
};

#define WEB_STALLED "the disk is not responding"
#define WEB_PROBE_HELD (4u * LIMIT_WEB_CONNECTIONS) /* a request can outlast its connection */

/* A trial read of the store, and the requests that wait for it. */
struct web_probe {
    bool enabled, running, passing;
    uv_work_t work;
    uint64_t began_ms;
    unsigned count;
    struct http_request *held[WEB_PROBE_HELD];
};

/* One HTTP thread. The monitoring endpoint does not share its thread with REST and the console,
 * whose requests can block on the disk. */
struct web {
    struct web *next; /* the other thread, which shares `monitoring`, or NULL */
    struct appliance *a;
    struct monitoring *monitoring;
    struct rest *rest;           /* NULL on the monitoring endpoint's thread */
    struct console *console;     /* NULL if `rest` is NULL */
    struct strangers *strangers; /* likewise */
    pthread_t thread;
    uv_async_t stop, renew;
    /* Only the HTTP thread uses the remaining fields. */
    uv_loop_t loop;
    uv_timer_t tick;
    struct web_endpoint endpoint[WEB_SITES];
    LIST_HEAD(, web_wait) waits;
    struct monitoring_reported reported;
    struct web_probe probe;
    struct web_scrape scrape;
    struct web_text *metrics; /* the cached body of /metrics */
    uint64_t metrics_ms;
};

/* Whether the path is a monitoring page, and whether it needs no authentication. */
bool web_has(const char *path);
bool web_is_open(const char *path);
/* Builds the response for a monitoring page, including HTTP errors. If the function itself fails,
 * *out is not valid. */
enum err web_answer(struct web *w, const struct web_request *q, struct web_answer *out) MUST_USE;
/* Reads the monitoring bearer token from its file. Returns ERR_CONFIG if the file is empty or
 * readable by others. */
enum err web_token(const struct settings *s, struct secret *out) MUST_USE;

/* -- probe.c -- */
/* Call in `head` before reading the store. On false the request is taken: `head` gets it again once
 * the store has responded, or it is refused with status 503. */
bool web_probe_passes(struct web *w, struct http_request *r);
void web_probe_expire(struct web *w, uint64_t now_ms);
/* Whether to give up on a read of the store that has taken this long. */
bool web_is_overdue(uint64_t waited_ms);

/* -- scrape.c -- */
/* Collects the metrics into the empty `out`. ERR_TIMEOUT if the disk does not respond. */
enum err web_scrape(struct web *w, struct buf *out) MUST_USE;
/* Waits for a collection that has timed out. */
void web_scrape_close(struct web *w);

/* -- listener.c --------------------------------------------------------------------------- */
/* Returns false if the endpoint requires client certificates and their CA file is invalid. */
bool web_client_ca_is_valid(const struct settings *s, enum web_site site);
/* Tries to open the endpoint if it is configured but not yet open, and refreshes its certificate.
 * `reload` forces a reload of the TLS files and drains the connections. */
void web_maintain(struct web_endpoint *p, bool reload);
/* Starts serving HTTP on the listening socket `fd`, with TLS if p->tls is set. */
enum err web_serve(struct web_endpoint *p, int fd) MUST_USE;

/* -- request.c: the callbacks of struct http_options, whose arg is the endpoint ------------- */
void web_on_monitoring(void *arg, struct http_request *r);
void web_on_rest_head(void *arg, struct http_request *r);
void web_on_rest(void *arg, struct http_request *r);
void web_refuse(void *arg, struct http_request *r, unsigned status, const char *why);
/* A strangers_cb, whose arg is the struct web. */
void web_on_stranger(void *arg, struct http_request *r, bool outdated);
/* Fails the requests whose reply from the member is overdue at this time. */
void web_expire(struct web *w, uint64_t now_ms);

#endif
