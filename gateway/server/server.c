/* SPDX-License-Identifier: Apache-2.0 */
/* The API's listener. It routes, authenticates, authorizes and meters each request. */
#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/networks.h"
#include "gateway/auth/quotas.h"
#include "gateway/limits.h"
#include "gateway/transit/transit.h"

static enum err parse_body(struct call *c)
{
    const struct http_request *r = c->request;
    if (c->mount != NULL) {
        return transit_read_fields(c);
    }
    if (!fields_parse(bytes_of(r->body, r->body_size), NULL, &c->fields)) {
        return call_check_fields(c);
    }
    const char *object = strchr((const char *)r->body, '{');
    if (object == NULL) {
        c->body = json_object();
    } else {
        c->body = json_loads(object, JSON_REJECT_DUPLICATES, NULL);
    }
    if (c->body != NULL) {
        return ERR_OK;
    }
    return call_fail(c, 400,
                     "the body repeats a field, or has a NUL character or a number out of range");
}

static void run_handler(void *arg)
{
    struct call *c = arg;
    if (parse_body(c) == ERR_OK) {
        enum err e = route_resolve(c);
        if (e == ERR_OK) {
            e = settings_screen(c);
        }
        if (e == ERR_OK) {
            e = c->route->handler(c);
        }
        /* Error details name members and policies, so unauthenticated callers do not get them. */
        call_conclude(c, e, c->token == NULL ? "" : ringkeep_last_text());
    }
    /* call_finish wraps other responses, but a full queue must not strand a new credential. */
    if (c->issued_space != NULL && call_must_wrap(c)) {
        wrapping_apply(c);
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
    if (c->token == NULL) { /* at any other path, the method may have an issuer */
        const bool local = c->login_path[0] == '\0' || strcmp(c->login_path, "approle") == 0 ||
                           strcmp(c->login_path, "cert") == 0;
        pool = local ? g->logins : g->issuers;
    }
    return call_post(c, pool, run_handler, on_handled, c);
}

static void finish_if_failed(struct call *c, enum err e)
{
    if (e != ERR_OK) {
        call_conclude(c, e, "");
        call_finish(c);
    }
}

/* Lets the server read the body. The complete request is checked again, as a new call, since its
 * token may be revoked during the upload. */
static enum err accept_body(struct call *c)
{
    struct http_request *r = c->request;
    r->anonymous = c->token == NULL;
    if (!r->anonymous) {
        r->account = &c->api->uploads[c->token->share % LIMIT_GATEWAY_CONNECTIONS];
    }
    if (r->anonymous || (c->route->flags & ROUTE_BULK) == 0) {
        r->body_limit = LIMIT_GATEWAY_SMALL_BODY;
    }
    call_free(c);
    http_proceed(r);
    return ERR_OK;
}

/* Decides on a request whose token is missing or invalid. */
static enum err admit_without_token(struct call *c)
{
    TRY(quotas_admit(c));
    if ((c->route->flags & ROUTE_UNWRAPS) == 0) {
        return call_fail(c, 403, "permission denied: the token is missing, invalid or expired");
    }
    if (c->head_only) {
        return accept_body(c);
    }
    return dispatch(c);
}

static void run_constraints(void *arg)
{
    (void)enforce_constraints(arg);
}

static void on_constraints(void *arg)
{
    struct call *c = arg;
    if (c->status != 0) {
        call_finish(c);
    } else {
        finish_if_failed(c, dispatch(c));
    }
}

static enum err authorize(struct call *c)
{
    const struct route *route = c->route;
    const char *path = c->request->path + strlen(API_PREFIX);
    if (c->token->root) {
        c->capabilities = ACL_ALL;
    } else {
        const struct acl *acl = &c->token->acl;
        const struct acl_decision d = acl_decide(acl, path, route->capability == ACL_LIST);
        c->capabilities = d.capabilities;
        /* Vault's `default` has exact rules for these routes, which override wildcards. */
        if (!d.by_wildcard || !acl->has_default || (route->flags & ROUTE_ANY_TOKEN) == 0) {
            c->constraints = d.constraints;
        }
    }
    if (!route_is_allowed(route, c->capabilities)) {
        return call_fail(c, 403,
                         "permission denied: the token's policies do not allow this at %s%s", path,
                         (route->flags & ROUTE_SUDO) != 0 ? ", which requires sudo" : "");
    }
    if (c->head_only) {
        return accept_body(c);
    }
    c->waiter.share = c->token->share;
    TRY(call_charge(c, LIMIT_GATEWAY_CALL));
    if (c->constraints != NULL && c->request->body_size > LIMIT_GATEWAY_SMALL_BODY) {
        return call_post(c, c->api->gateway->bulk, run_constraints, on_constraints, c);
    }
    if (c->constraints != NULL) {
        TRY(enforce_constraints(c));
    }
    return dispatch(c);
}

static void spend_use(void *arg)
{
    struct call *c = arg;
    call_conclude(c, token_spend(c), "");
}

static void on_spent(void *arg)
{
    struct call *c = arg;
    if (number_of(c->counted, "num_uses") == 0) {
        cache_invalidate(&c->api->tokens, c->token->accessor);
    }
    if (c->status >= 400) {
        call_finish(c);
    } else {
        finish_if_failed(c, authorize(c));
    }
}

/* As in Vault, a request that the policies deny counts as a use too. */
static enum err use_token(struct call *c)
{
    if (c->token->networks != NULL && !networks_allow(c->token->networks, c->request->address)) {
        return call_fail(c, 403, "permission denied: the token is bound to other source addresses");
    }
    TRY(quotas_admit(c));
    if (!c->token->counted || c->head_only) {
        return authorize(c);
    }
    c->waiter.share = c->token->share;
    return call_post(c, c->api->gateway->work, spend_use, on_spent, c);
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
        finish_if_failed(c, use_token(c));
        return;
    }
    cached_release(value);
    if (e == ERR_OK || e == ERR_NOTFOUND) {
        e = admit_without_token(c);
    }
    finish_if_failed(c, e);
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
    if (c->head_only && (c->route->flags & ROUTE_PUBLIC) != 0) {
        return accept_body(c);
    }
    if ((c->route->flags & ROUTE_PROBE) != 0) {
        return dispatch(c);
    }
    if (asks_for(r, "x-vault-namespace", "root")) {
        return call_fail(c, 400, "namespaces are not supported");
    }
    TRY(wrapping_read_header(c));
    if (!access_log_works(c->api->gateway->log)) {
        return call_fail(c, 503, "the gateway cannot write its access log");
    }
    if (!c->api->store->opened || (c->mount != NULL && !c->mount->opened)) {
        return call_fail(c, 503,
                         "sealed: the gateway has not logged in to the keyring; see its log");
    }
    c->token_text = token_of(r);
    if ((c->route->flags & ROUTE_PUBLIC) != 0) {
        TRY(quotas_admit(c));
        if (http_tls(r) == NULL || tls_peer_chain(http_tls(r), &c->certificates) != ERR_OK) {
            buf_clear(&c->certificates);
        }
        return dispatch(c);
    }
    if (c->token_text == NULL) {
        return admit_without_token(c);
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
    c->measures = access_begin();
    /* Until the token is known, fair scheduling goes by IPv4 address or IPv6 /64 network. */
    if (get_u64(r->address) != 0) {
        c->waiter.share = get_u64(r->address);
    } else {
        c->waiter.share = get_u64(r->address + 8);
    }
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
    if (c == NULL) {
        return;
    }
    if (status == 413) {
        finish_if_failed(
            c, call_fail(c, status, "%s: this path accepts at most %zu bytes", why, r->body_limit));
    } else if (r->over_budget) {
        finish_if_failed(c, call_fail_memory(c));
    } else {
        finish_if_failed(c, call_fail(c, status, "%s", why));
    }
}

/* Checks the token and its policies before a large body gets any memory. */
static void on_head(void *arg, struct http_request *r)
{
    struct call *c = NULL;
    if (r->may_be_large) {
        c = begin_call(arg, r);
    }
    if (c != NULL) {
        c->head_only = true;
        http_hold(r);
        finish_if_failed(c, admit(c));
    }
}

/* -- the service ------------------------------------------------------------------------ */

static struct tls_context *current_tls(void *arg)
{
    const struct api *api = arg;
    return gateway_endpoint_tls(&api->gateway->transit_endpoint);
}

static void load_certificate(void *service)
{
    struct api *api = service;
    api->gateway->transit_endpoint.stamp = 0;
    (void)current_tls(api);
}

static enum err open_endpoint(struct gateway *g, int *fd)
{
    const struct gateway_config *c = g->config;
    struct gateway_endpoint *endpoint = &g->transit_endpoint;
    endpoint->section = "transit";
    endpoint->connections = GATEWAY_TRANSIT_CONNECTIONS;
    endpoint->options = (struct tls_options){ .server = true,
                                              .trust = TLS_TRUST_NONE,
                                              .tls12 = true,
                                              .cert_path = c->transit.certificate,
                                              .key_path = c->transit.key };
    TRY(gateway_endpoint_open(endpoint, &c->transit.proxies, &c->transit.forwarders));
    return gateway_listen(g, "transit", c->transit.listen, fd);
}

static enum err open_server(struct api *api, int fd)
{
    struct gateway *g = api->gateway;
    const size_t memory = (size_t)g->config->transit.memory_mib << 20;
    const size_t fitting = memory / 2 / (1 + LIMIT_GATEWAY_BODY_COPIES); /* in an address's half */
    const struct http_options options = {
        .fd = fd,
        .tls = current_tls,
        .peers = &g->transit_endpoint.peers,
        .connections = (unsigned)g->config->transit.connections,
        .body_limit = fitting < LIMIT_GATEWAY_BODY ? fitting : LIMIT_GATEWAY_BODY,
        .memory = memory,
        .body_copies = LIMIT_GATEWAY_BODY_COPIES,
        .reserved = memory / 8,
        .headers = "Cache-Control: no-store\r\n",
        .arg = api,
        .head = on_head,
        .request = on_request,
        .refuse = on_refuse,
    };
    api->share_limit = memory / 4;
    return http_open(g->loop, &options, &g->server);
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
    int fd = -1;
    TRY(open_endpoint(g, &fd));
    if (g->checking) {
        return ERR_OK;
    }
    struct api *api = calloc(1, sizeof(*api));
    if (api == NULL) {
        return ERR_NOMEM;
    }
    *out = api;
    api->gateway = g;
    api->wrap = wrapping_apply;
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
        api->mounts[i].latest_keys = (struct cache){ .mount = &g->mounts[i],
                                                     .load = transit_key_load_latest,
                                                     .first_pool = g->bulk,
                                                     .keeps_nothing = true };
        TRY(scheduler_open(g->loop, &g->mounts[i], &api->mounts[i].scheduler));
    }
    TRY(quotas_start(api));
    TRY(open_server(api, fd));
    (void)uv_timer_init(g->loop, &api->sweep);
    api->sweep.data = api;
    (void)uv_timer_start(&api->sweep, on_sweep, LIMIT_GATEWAY_CHECK_MS, LIMIT_GATEWAY_CHECK_MS);
    log_info("transit API at https://%s", g->config->transit.listen);
    return ERR_OK;
}

static void stop_api(void *service)
{
    struct api *api = service;
    net_listener_stop(http_listener(api->gateway->server));
    http_drain(api->gateway->server);
}

const struct gateway_service api_service = { .open = open_api,
                                             .stop = stop_api,
                                             .reload = load_certificate };
