/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses cross-site requests, authenticates sessions, and starts the console's routes. */
#include <stdlib.h>
#include <strings.h>

#include "appliance/console/internal.h"
#include "appliance/limits.h"
#include "base/crypt/crypt.h"

struct console_route {
    const char *path;
    enum http_method method;
    enum { ANYONE, ACCOUNTS } callers;
    void (*handler)(struct console_task *t);
};
static const struct console_route routes[] = {
#define ROUTE(method, path, callers, handler) { path, HTTP_METHOD_##method, callers, handler },
#include "appliance/console/routes.def"
#undef ROUTE
};

enum err console_open(struct appliance *a, struct rest *rest, uv_loop_t *loop, struct console **out)
{
    struct console *c = calloc(1, sizeof *c);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    *c = (struct console){ .a = a, .rest = rest, .loop = loop };
    enum err e = secret_alloc(&c->flow_key, CRYPT_KEY);
    if (e == ERR_OK) {
        e = crypt_random(c->flow_key.data, c->flow_key.size);
    }
    if (e == ERR_OK) {
        e = console_sessions_open(a);
    }
    if (e != ERR_OK) {
        console_close(c);
        return e;
    }
    *out = c;
    return ERR_OK;
}

void console_close(struct console *c)
{
    if (c != NULL) {
        console_sessions_close(c->a);
        secret_drop(&c->flow_key);
        json_decref(c->provider);
        free(c);
    }
}

static bool refuse(struct http_request *r, unsigned status, enum err e, const char *text)
{
    struct rest_answer a = { 0 };
    rest_refuse(e, text, &a);
    a.status = status;
    console_answer(r, &a);
    return false;
}

/* Detects request forgery: a browser presents its certificate whichever site makes the request. */
static bool is_cross_site(const struct http_request *r, const char *host, bool plain)
{
    const char *site = http_header(r, "sec-fetch-site"), *origin = http_header(r, "origin");
    const char *scheme = plain ? "http://" : "https://";
    if (site != NULL) {
        return strcmp(site, "same-origin") != 0 && strcmp(site, "none") != 0;
    }
    return origin != NULL && (host == NULL || strncmp(origin, scheme, strlen(scheme)) != 0 ||
                              strcasecmp(origin + strlen(scheme), host) != 0);
}

static const struct console_route *find_route(const char *path)
{
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        const size_t size = strlen(routes[i].path);
        if (strncmp(path, routes[i].path, size) == 0 &&
            (path[size] == '\0' || path[size - 1] == '/')) {
            return &routes[i];
        }
    }
    return NULL;
}

static void admit(struct console *c,
                  struct http_request *r,
                  const struct rest_head *h,
                  const struct console_route *route)
{
    struct rest_visit *v = r->user;
    struct rest_answer a = { 0 };
    const bool gets = route->method == HTTP_METHOD_GET;
    rest_anonymous(r->address, &v->who);
    if (gets ? !h->gets : !h->posts) {
        rest_refuse(ERR_UNSUPPORTED, gets ? "this path takes GET" : "this path takes POST", &a);
        a.status = 405;
        a.headers = gets ? REST_ALLOW_GET : "allow: POST\r\n";
        console_answer(r, &a);
    } else if (h->posts && !h->json) {
        (void)refuse(r, 415, ERR_UNSUPPORTED, "the body must have the type application/json");
    } else if (route->callers == ACCOUNTS && !rest_authenticate(c->rest, h, &v->who, &a)) {
        console_answer(r, &a);
    } else {
        if (route->callers == ACCOUNTS) {
            r->body_limit = LIMIT_REST_BODY;
        } else {
            r->body_limit = LIMIT_CONSOLE_BODY;
        }
        v->route = route;
    }
}

bool console_route_head(struct console *c,
                        struct http_request *r,
                        bool plain,
                        struct rest_head *h,
                        struct admin_who *session)
{
    const struct console_route *route = find_route(r->path);
    const char *host = http_header(r, "host");
    struct console_session found;
    /* Prevents DNS rebinding, in which another site points its own name at this machine. */
    if (plain && (host == NULL || !console_is_loopback(host))) {
        return refuse(r, 403, ERR_REFUSED, "open this address as localhost or 127.0.0.1");
    }
    if (h->gets && console_send_file(r, h->path)) {
        return false;
    }
    /* Bearer tokens are exempt, because another site cannot make a browser send one. */
    if (strncasecmp(h->authorization, "Bearer ", strlen("Bearer ")) != 0 &&
        strcmp(h->path, "/api/openapi.json") != 0 && is_cross_site(r, host, plain)) {
        return refuse(r, 403, ERR_REFUSED,
                      "cross-site requests are refused: open the console itself");
    }
    if (http_header(r, "x-ringkeep-proof") != NULL &&
        (route == NULL || route->callers == ACCOUNTS)) {
        if (!console_identify(c, r, &found)) {
            return refuse(
                r, 401, ERR_LOGIN_REQUIRED,
                "the session has expired or was ended, or the member has restarted: sign in again");
        }
        *session = found.who;
        h->session = session;
    }
    if (route != NULL) {
        admit(c, r, h, route);
    }
    return route == NULL;
}

static json_t *read_query(const char *query)
{
    json_auto_t *object = json_object();
    char name[LIMIT_HTTP_HEAD];
    enum err e = ERR_OK;
    while ((e = http_query_next(&query, name, sizeof name)) == ERR_OK) {
        char *value = strchr(name, '=');
        if (value == NULL) {
            return NULL;
        }
        *value++ = '\0';
        if (*value != '\0' && json_object_set_new(object, name, json_string(value)) != 0) {
            return NULL;
        }
    }
    if (e != ERR_NOTFOUND) {
        return NULL;
    }
    return json_incref(object);
}

bool console_seeks_account(const struct http_request *r)
{
    const struct rest_visit *v = r->user;
    if (v->route == NULL || v->route->handler != console_sign_in || r->body_size == 0) {
        return false;
    }
    json_auto_t *in = json_loadb((const char *)r->body, r->body_size, 0, NULL);
    return json_object_get(in, "flow") != NULL || json_is_true(json_object_get(in, "certificate"));
}

void console_request(struct console *c, struct http_request *r)
{
    const struct rest_visit *v = r->user;
    struct console_task *t = calloc(1, sizeof *t);
    if (t == NULL) {
        (void)refuse(r, 503, ERR_NOMEM, NULL);
        return;
    }
    t->c = c;
    t->r = r;
    t->who = v->who;
    t->tail = r->path + strlen(v->route->path);
    t->end_ms = clock_mono_ms(c->a->clock) + LIMIT_CONSOLE_MS;
    LIST_INSERT_HEAD(&c->tasks, t, link);
    if (r->method != HTTP_METHOD_POST) {
        t->in = read_query(r->query);
    } else {
        if (r->body_size == 0) {
            t->in = json_object();
        } else {
            t->in = json_loadb((const char *)r->body, r->body_size, JSON_REJECT_DUPLICATES, NULL);
        }
    }
    if (json_is_object(t->in)) {
        v->route->handler(t);
    } else {
        console_fail(t, ERR_USAGE, NULL,
                     "send a JSON object with POST, or name=value parameters with GET, in UTF-8");
    }
}
