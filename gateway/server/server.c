/* SPDX-License-Identifier: Apache-2.0 */
/* The API's listener. It routes, authenticates, authorizes and meters each request. */
#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/syserr.h"
#include "gateway/auth/auth.h"
#include "gateway/limits.h"
#include "gateway/services.h"
#include "gateway/transit/transit.h"

static enum err parse_body(struct call *c)
{
    const struct http_request *r = c->request;
    if (!fields_parse(bytes_of(r->body, r->body_size), &c->fields) || c->mount != NULL) {
        return call_check_fields(c);
    }
    const char *object = strchr((const char *)r->body, '{');
    c->body = object == NULL ? json_object() : json_loads(object, JSON_REJECT_DUPLICATES, NULL);
    return c->body != NULL
               ? ERR_OK
               : call_fail(
                     c, 400,
                     "the body repeats a field, or has a NUL character or a number out of range");
}

static void run_handler(void *arg)
{
    struct call *c = arg;
    if (parse_body(c) == ERR_OK) {
        const enum err e = c->route->handler(c);
        /* Error details name members and policies, so unauthenticated callers do not get them. */
        call_conclude(c, e, c->token == NULL ? "" : ringkeep_last_text());
    }
}

static void on_handled(void *arg)
{
    struct call *c = arg;
    if ((c->route->flags & ROUTE_CHANGES) != 0 && c->served != NULL) {
        cache_invalidate(&c->served->keys, c->argument[0]);
    } else if ((c->route->flags & ROUTE_CHANGES) != 0) {
        /* A renewal affects one token, but a revocation or policy change may affect any. */
        cache_invalidate(&c->api->tokens, c->route->handler == token_renew ? c->subject : NULL);
    }
    call_finish(c);
}

static enum err dispatch(struct call *c)
{
    const struct gateway *g = c->api->gateway;
    const unsigned flags = c->route->flags;
    if ((flags & ROUTE_ON_LOOP) != 0) {
        return c->route->handler(c);
    }
    /* Reads use their own pool, because without a majority writes block until they time out. */
    const bool reads =
        (c->mount != NULL || (flags & ROUTE_ANY_TOKEN) != 0) && (flags & ROUTE_CHANGES) == 0;
    struct gateway_pool *pool = reads ? g->bulk : g->work;
    return gateway_pool_post(c->token == NULL ? g->logins : pool, c->waiter.share, run_handler,
                             on_handled, c);
}

static void finish_if_failed(struct call *c, enum err e)
{
    if (e != ERR_OK) {
        call_conclude(c, e, "");
        call_finish(c);
    }
}

static enum err refuse_token(struct call *c)
{
    return call_fail(c, 403, "permission denied: the token is missing, invalid or expired");
}

static enum err authorize(struct call *c)
{
    const struct route *route = c->route;
    const char *path = c->request->path + strlen(API_PREFIX);
    const unsigned sufficient =
        route->capability | ((route->flags & ROUTE_CREATES) != 0 ? ACL_CREATE : 0);
    c->capabilities = c->token->root
                          ? ACL_ALL
                          : acl_capabilities(&c->token->acl, path, route->capability == ACL_LIST);
    if ((c->capabilities & ACL_DENY) != 0 ||
        ((c->capabilities & sufficient) == 0 && (route->flags & ROUTE_ANY_TOKEN) == 0)) {
        return call_fail(c, 403, "permission denied: the token's policies do not allow this at %s",
                         path);
    }
    c->waiter.share = c->token->share;
    TRY(call_charge(c, c->request->body_size + LIMIT_GATEWAY_SHARE / LIMIT_GATEWAY_REQUESTS));
    return dispatch(c);
}

static void on_token(struct cache_waiter *waiter, enum err e, struct cached *value)
{
    struct call *c = (struct call *)waiter;
    struct token *token = (struct token *)value;
    if (e == ERR_OK && token->expires_s != 0 && token->expires_s <= clock_wall_s(clock_system())) {
        /* The cached token has expired, but another gateway may have renewed it, so reload it. */
        cache_invalidate(&c->api->tokens, token->accessor);
        cache_get(&c->api->tokens, token->accessor, waiter);
        cached_release(value);
        return;
    }
    if (e == ERR_OK &&
        secret_equal(bytes_of(token->hash, DIGEST_SIZE), bytes_of(c->token_hash, DIGEST_SIZE))) {
        c->token = token;
        finish_if_failed(c, authorize(c));
        return;
    }
    cached_release(value);
    finish_if_failed(c, e == ERR_OK || e == ERR_NOTFOUND ? refuse_token(c) : e);
}

/* Returns the request's token, or NULL if it is absent, malformed or repeated with another
 * value. */
static const char *token_of(const struct http_request *r)
{
    const char *text = http_header(r, "x-vault-token");
    for (const char *again = text; again != NULL;
         again = http_header_next(r, "x-vault-token", again)) {
        if (strcmp(again, text) != 0) {
            return NULL;
        }
    }
    if (text == NULL || text[0] == '\0') {
        text = http_header(r, "authorization");
        if (text == NULL || strncasecmp(text, "Bearer ", strlen("Bearer ")) != 0) {
            return NULL;
        }
        text += strlen("Bearer ");
        text += strspn(text, " ");
    }
    return credential_has_form(text) ? text : NULL;
}

static bool asks_for(const struct http_request *r, const char *header, const char *harmless)
{
    const char *value = http_header(r, header);
    return value != NULL && value[0] != '\0' && strcmp(value, harmless) != 0;
}

static enum err admit(struct call *c)
{
    const struct http_request *r = c->request;
    char accessor[ACCESSOR_TEXT];
    TRY(route_find(c));
    if ((c->route->flags & ROUTE_PROBE) != 0) {
        return dispatch(c);
    }
    if (asks_for(r, "x-vault-wrap-ttl", "0") || asks_for(r, "x-vault-namespace", "root")) {
        return call_fail(c, 400, "response wrapping and namespaces are not supported");
    }
    if ((c->route->flags & ROUTE_BULK) == 0 && r->body_size > LIMIT_GATEWAY_SMALL_BODY) {
        return call_fail(c, 413, "this path accepts at most %u bytes", LIMIT_GATEWAY_SMALL_BODY);
    }
    if (!access_log_works(c->api->gateway->log)) {
        return call_fail(c, 503, "the gateway cannot write its access log");
    }
    if (!c->api->store->opened || (c->mount != NULL && !c->mount->opened)) {
        return call_fail(c, 503,
                         "sealed: the gateway has not logged in to the keyring; see its log");
    }
    if ((c->route->flags & ROUTE_PUBLIC) != 0) {
        if (http_tls(r) == NULL || tls_peer_chain(http_tls(r), &c->certificates) != ERR_OK) {
            buf_clear(&c->certificates);
        }
        return dispatch(c);
    }
    c->token_text = token_of(r);
    if (c->token_text == NULL) {
        return refuse_token(c);
    }
    credential_hash(c->token_text, c->token_hash, accessor);
    c->waiter.done = on_token;
    cache_get(&c->api->tokens, accessor, &c->waiter);
    return ERR_OK;
}

static void assign_id(struct call *c)
{
    static const uint8_t groups[] = { 4, 2, 2, 2, 6 };
    uint8_t *id = c->api->request_id;
    char *at = c->id;
    put_u64(id, get_u64(id) + 1);
    for (size_t i = 0; i < sizeof(groups); id += groups[i++]) {
        at += strlen(hex_from(bytes_of(id, groups[i]), at));
        *at++ = i + 1 < sizeof(groups) ? '-' : '\0';
    }
}

static struct call *begin_call(struct api *api, struct http_request *r)
{
    struct call *c = calloc(1, sizeof(*c));
    if (c == NULL) {
        http_reply(r, &(struct http_response){ .status = 503 });
        return NULL;
    }
    c->api = api;
    c->request = r;
    /* Until the token is known, fair scheduling goes by IPv4 address or IPv6 /64 network. */
    c->waiter.share = get_u64(r->address) != 0 ? get_u64(r->address) : get_u64(r->address + 8);
    api->gateway->active++;
    assign_id(c);
    return c;
}

static void on_request(void *arg, struct http_request *r)
{
    struct call *c = begin_call(arg, r);
    if (c != NULL) {
        finish_if_failed(c, admit(c));
    }
}

static void on_refuse(void *arg, struct http_request *r, unsigned status, const char *why)
{
    struct call *c = begin_call(arg, r);
    if (c != NULL) {
        finish_if_failed(c, call_fail(c, status, "%s", why));
    }
}

static void on_head(void *arg, struct http_request *r)
{
    (void)arg;
    if (token_of(r) == NULL) {
        r->body_limit = LIMIT_GATEWAY_SMALL_BODY;
    }
}

/* -- the service ------------------------------------------------------------------------ */

static struct tls_context *current_tls(void *arg)
{
    const struct api *api = arg;
    return api->tls;
}

/* Loads the TLS certificate. On failure, the previous one stays in use. */
static void load_certificate(void *service)
{
    struct api *api = service;
    const struct gateway_config *config = api->gateway->config;
    const struct tls_options options = { .server = true,
                                         .trust = TLS_TRUST_NONE,
                                         .tls12 = true,
                                         .cert_path = config->transit.certificate,
                                         .key_path = config->transit.key };
    struct tls_context *fresh = NULL;
    const enum err e = tls_context_open(&options, &fresh);
    if (e != ERR_OK) {
        log_error("[transit] %s and %s must be a readable PEM certificate and its key: %s",
                  options.cert_path, options.key_path, syserr_text(e));
        return;
    }
    tls_context_close(api->tls);
    api->tls = fresh;
}

static void on_sweep(uv_timer_t *timer)
{
    struct api *api = timer->data;
    cache_sweep(&api->tokens);
    for (size_t i = 0; i < api->gateway->mount_count; i++) {
        cache_sweep(&api->mounts[i].keys);
        scheduler_sweep(api->mounts[i].scheduler);
    }
}

static enum err open_api(struct gateway *g, void **out)
{
    if (g->config->transit.listen[0] == '\0') {
        return ERR_OK;
    }
    struct api *api = calloc(1, sizeof(*api));
    if (api == NULL) {
        return ERR_NOMEM;
    }
    *out = api;
    api->gateway = g;
    api->store = gateway_mount_find(g, g->config->transit.auth_mount);
    api->tokens = (struct cache){
        .mount = api->store, .load = token_load, .first_pool = g->logins, .refresh_pool = g->lookups
    };
    random_fill(random_system(), api->request_id, sizeof(api->request_id));
    for (size_t i = 0; i < g->mount_count; i++) {
        api->mounts[i].keys = (struct cache){ .mount = &g->mounts[i],
                                              .load = transit_key_load,
                                              .first_pool = g->bulk,
                                              .refresh_pool = g->lookups };
        TRY(scheduler_open(g->loop, &g->mounts[i], &api->mounts[i].scheduler));
    }
    load_certificate(api);
    if (api->tls == NULL) {
        return ERR_CONFIG;
    }
    struct http_options options = {
        .tls = current_tls,
        .connections = LIMIT_GATEWAY_CONNECTIONS,
        .body_limit = LIMIT_GATEWAY_BODY,
        .memory = LIMIT_GATEWAY_MEMORY,
        .headers = "Cache-Control: no-store\r\n",
        .arg = api,
        .head = on_head,
        .request = on_request,
        .refuse = on_refuse,
    };
    TRY(gateway_listen("transit", g->config->transit.listen, &options.fd));
    TRY(http_open(g->loop, &options, &api->server));
    g->listener = http_listener(api->server);
    (void)uv_timer_init(g->loop, &api->sweep);
    api->sweep.data = api;
    (void)uv_timer_start(&api->sweep, on_sweep, LIMIT_GATEWAY_CHECK_MS, LIMIT_GATEWAY_CHECK_MS);
    log_info("transit API at https://%s", g->config->transit.listen);
    return ERR_OK;
}

static void stop_api(void *service)
{
    struct api *api = service;
    net_listener_stop(http_listener(api->server));
    http_drain(api->server);
}

const struct gateway_service api_service = { .open = open_api,
                                             .stop = stop_api,
                                             .reload = load_certificate };
