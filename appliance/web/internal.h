/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/web/: web.c runs the thread, listener.c opens the
 * endpoints, request.c routes requests, and pages.c serves the monitoring pages. Everything except
 * opening and closing runs on the HTTP thread. */
#ifndef RINGKEEP_APPLIANCE_WEB_INTERNAL_H
#define RINGKEEP_APPLIANCE_WEB_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "appliance/console/console.h"
#include "appliance/monitoring/monitoring.h"
#include "appliance/web/web.h"
#include "http/http.h"

/* The HTTP endpoints. Each has its own address, connections and rules. WEB_CONSOLE is
 * WEB_REST without TLS, on loopback. */
enum web_site { WEB_MONITORING, WEB_REST, WEB_CONSOLE, WEB_SITES };

/* A reference-counted response body that several connections can send. */
struct web_text {
    unsigned holders;
    struct buf data;
};
struct web_text *web_text_new(void); /* empty, with one holder; NULL: no memory */
struct web_text *web_text_hold(struct web_text *t);
void web_text_release(struct web_text *t); /* NULL is fine */

struct web_request {
    bool reads; /* GET or HEAD */
    const char *path;
    const char *authorization; /* "": none */
    bool known;                /* the caller is authenticated for reading */
};
struct web_answer {
    unsigned status;
    const char *type;
    struct web_text *text; /* the caller's */
};

struct web_endpoint {
    struct web *w;
    enum web_site site;
    struct http_server *server; /* NULL: not open */
    struct tls_context *tls;    /* NULL: plain HTTP, or it could not be loaded */
    struct timespec loaded;     /* the time of the certificate's file */
    bool complained;
};

struct web {
    struct appliance *a;
    struct monitoring *monitoring;
    struct rest *rest;       /* NULL: [rest] and [console] are off */
    struct console *console; /* likewise */
    pthread_t thread;
    uv_async_t stop, renew;
    /* The thread's. */
    uv_loop_t loop;
    uv_timer_t tick;
    struct web_endpoint endpoint[WEB_SITES];
    LIST_HEAD(, web_wait) waits;
    struct monitoring_snapshot snapshot;
    struct web_text *metrics; /* of the last answer */
    uint64_t metrics_ms;
};

/* Whether the path is a monitoring page, and whether it needs no authentication. */
bool web_has(const char *path);
bool web_is_open(const char *path);
/* ERR_NOMEM: there is no answer. */
enum err web_answer(struct web *w, const struct web_request *q, struct web_answer *out) MUST_USE;
/* Reads the token from its file. ERR_CONFIG: the file is empty or readable by others. */
enum err web_token(const struct settings *s, struct secret *out) MUST_USE;

/* -- listener.c --------------------------------------------------------------------------- */
/* Whether the CA of the permitted clients can be loaded. */
bool web_listener_knows(const struct settings *s, enum web_site site);
/* Opens the endpoint if that is possible by now. `reload` reads its files again. */
void web_maintain(struct web_endpoint *p, bool reload);
/* Serves on this socket (struct net_options), with TLS if p->tls is set. */
enum err web_serve(struct web_endpoint *p, int fd) MUST_USE;

/* -- request.c: the callbacks of struct http_options, whose arg is the endpoint ------------- */
void web_on_monitoring(void *arg, struct http_request *r);
void web_on_rest_head(void *arg, struct http_request *r);
void web_on_rest(void *arg, struct http_request *r);
void web_refuse(void *arg, struct http_request *r, unsigned status, const char *why);
/* Fails the requests whose reply from the member is overdue at this time. */
void web_expire(struct web *w, uint64_t now_ms);

#endif
