/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of the API (docs/reference/transit-routes.md). Each resource has exactly one spelling,
 * so that a policy's `deny` cannot be evaded with extra slashes. */
#include "client/named/transit_name.h"
#include "gateway/auth/cert_config.h"
#include "gateway/auth/quotas.h"
#include "gateway/auth/tables.h"
#include "gateway/transit/transit.h"

#define PROBE (ROUTE_ON_LOOP | ROUTE_PUBLIC | ROUTE_PROBE)

/* clang-format off */
#define DOCUMENT(path, name, kind, table, flags)                                                   \
    { path, name "-read", document_read, ACL_READ, 0, kind, NO_FIELDS },                           \
    { path, name "-write", document_write, ACL_UPDATE, ROUTE_CHANGES | (flags), kind,              \
      .settings = (table) },                                                                       \
    { path, name "-delete", document_delete, ACL_DELETE, ROUTE_CHANGES, kind, NO_FIELDS }
#define DOCUMENTS(path, name, kind, table, flags)                                                  \
    { path, name "-list", document_list, ACL_LIST, 0, kind, NO_FIELDS },                           \
    DOCUMENT(path "/+", name, kind, table, flags)
#define MOUNT(path, name, kind, flags)                                                             \
    { path "/#/tune", name "-read", mounts_read_tuning, ACL_READ, flags, kind, NO_FIELDS },        \
    { path "/#/tune", name "-tune", mounts_tune, ACL_UPDATE, flags, kind,                          \
      .settings = tune_settings },                                                                 \
    { path "/#", name "-read", mounts_read, ACL_READ, flags, kind, NO_FIELDS }
/* clang-format on */

static const struct route below_sys[] = {
    { "health", "health", sys_health, ACL_READ, PROBE, 0, NO_FIELDS },
    { "seal-status", "health", sys_seal_status, ACL_READ, PROBE, 0, NO_FIELDS },
    { "init", "health", sys_seal_status, ACL_READ, PROBE, 0, NO_FIELDS },
    { "leader", "health", sys_leader, ACL_READ, PROBE, 0, NO_FIELDS },
    MOUNT("mounts/auth", "method", MOUNT_LOGIN, 0),
    MOUNT("mounts", "mount", MOUNT_TRANSIT, 0),
    { "mounts", "mount-list", mounts_list, ACL_READ, 0, MOUNT_TRANSIT, NO_FIELDS },
    { "mounts/#", "mount-enable", mounts_enable, ACL_UPDATE, 0, MOUNT_TRANSIT,
      .settings = enable_settings },
    { "mounts/#", "mount-disable", mounts_disable, ACL_DELETE, 0, MOUNT_TRANSIT, NO_FIELDS },
    MOUNT("auth", "method", MOUNT_LOGIN, ROUTE_SUDO),
    { "auth", "method-list", mounts_list, ACL_READ, 0, MOUNT_LOGIN, NO_FIELDS },
    { "auth/#", "method-enable", mounts_enable, ACL_UPDATE, ROUTE_SUDO, MOUNT_LOGIN,
      .settings = enable_settings },
    { "auth/#", "method-disable", mounts_disable, ACL_DELETE, ROUTE_CHANGES | ROUTE_SUDO,
      MOUNT_LOGIN, NO_FIELDS },
    { "capabilities-self", "capabilities", token_capabilities, ACL_UPDATE, ROUTE_ANY_TOKEN, BY_SELF,
      .settings = capabilities_settings },
    { "capabilities", "capabilities", token_capabilities, ACL_UPDATE, 0, BY_SECRET,
      .settings = capabilities_settings },
    { "capabilities-accessor", "capabilities", token_capabilities, ACL_UPDATE, 0, BY_ACCESSOR,
      .settings = capabilities_settings },
    { "wrapping/wrap", "response-wrap", wrapping_wrap, ACL_UPDATE, 0, 0, NO_FIELDS },
    { "wrapping/unwrap", "response-unwrap", wrapping_unwrap, ACL_UPDATE, ROUTE_UNWRAPS, 0,
      .settings = token_settings },
    { "wrapping/lookup", "response-lookup", wrapping_lookup, ACL_READ | ACL_UPDATE, ROUTE_PUBLIC, 0,
      .settings = token_settings },
    { "wrapping/rewrap", "response-rewrap", wrapping_rewrap, ACL_UPDATE, 0, 0,
      .settings = token_settings },
    DOCUMENTS("policies/acl", "policy", DOCUMENT_POLICY, policy_settings, 0),
    DOCUMENTS("policy", "policy", DOCUMENT_POLICY, policy_settings, 0),
    { "policy", "policy-list", document_list, ACL_READ, 0, DOCUMENT_POLICY, NO_FIELDS },
    /* Not ROUTE_CHANGES, because no cached token depends on a quota. */
    { "quotas/rate-limit", "quota-list", document_list, ACL_LIST, 0, DOCUMENT_QUOTA, NO_FIELDS },
    { "quotas/rate-limit/+", "quota-read", document_read, ACL_READ, 0, DOCUMENT_QUOTA, NO_FIELDS },
    { "quotas/rate-limit/+", "quota-write", quotas_write, ACL_UPDATE, 0, DOCUMENT_QUOTA,
      .settings = quota_settings },
    { "quotas/rate-limit/+", "quota-delete", quotas_delete, ACL_DELETE, 0, DOCUMENT_QUOTA,
      NO_FIELDS },
    { 0 },
};

#define SELF (ROUTE_ANY_TOKEN | ROUTE_CHANGES)
static const struct route below_auth[] = {
    { "token/lookup-self", "token-lookup", token_lookup, ACL_READ | ACL_UPDATE, ROUTE_ANY_TOKEN,
      BY_SELF, NO_FIELDS },
    { "token/renew-self", "token-renew", token_renew, ACL_UPDATE, SELF, BY_SELF,
      .settings = token_renew_settings },
    { "token/revoke-self", "token-revoke", token_revoke, ACL_UPDATE, SELF, BY_SELF, NO_FIELDS },
    { "token/lookup", "token-lookup", token_lookup, ACL_UPDATE, 0, BY_SECRET,
      .settings = token_settings },
    { "token/renew", "token-renew", token_renew, ACL_UPDATE, ROUTE_CHANGES, BY_SECRET,
      .settings = token_renew_settings },
    { "token/revoke", "token-revoke", token_revoke, ACL_UPDATE, ROUTE_CHANGES, BY_SECRET,
      .settings = token_settings },
    { "token/lookup-accessor", "token-lookup", token_lookup, ACL_UPDATE, 0, BY_ACCESSOR,
      .settings = accessor_settings },
    { "token/renew-accessor", "token-renew", token_renew, ACL_UPDATE, ROUTE_CHANGES, BY_ACCESSOR,
      .settings = token_renew_settings },
    { "token/revoke-accessor", "token-revoke", token_revoke, ACL_UPDATE, ROUTE_CHANGES, BY_ACCESSOR,
      .settings = accessor_settings },
    { "token/accessors", "token-list", token_list, ACL_LIST, ROUTE_SUDO, 0, NO_FIELDS },
    { "token/tidy", "token-tidy", token_tidy, ACL_UPDATE, 0, 0, NO_FIELDS },
    { "token/create", "token-create", token_create, ACL_UPDATE, 0, false,
      .settings = token_create_settings },
    { "token/create-orphan", "token-create", token_create, ACL_UPDATE, 0, true,
      .settings = token_create_settings },
    { 0 },
};

/* A pattern starts with the method's type, which stands for any path of that type. A request is
 * authorized before the type is known, so rows that differ only in it must have the same flags. */
static const struct route below_login[] = {
    { "approle/login", "approle-login", approle_login, ACL_UPDATE, ROUTE_PUBLIC, DOCUMENT_APPROLE,
      .settings = approle_login_settings },
    DOCUMENTS("approle/role", "approle", DOCUMENT_APPROLE, approle_settings, ROUTE_CREATES),
    { "approle/role/+/role-id", "approle-read", approle_role_id, ACL_READ, 0, 0, NO_FIELDS },
    { "approle/role/+/role-id", "approle-write", approle_set_role_id, ACL_UPDATE, 0,
      DOCUMENT_APPROLE, .settings = role_id_settings },
    { "approle/role/+/secret-id/lookup", "secret-id-read", approle_secret_read, ACL_UPDATE, 0,
      BY_SECRET, .settings = secret_settings },
    { "approle/role/+/secret-id-accessor/lookup", "secret-id-read", approle_secret_read, ACL_UPDATE,
      0, BY_ACCESSOR, .settings = secret_accessor_settings },
    { "approle/role/+/secret-id", "secret-id-create", approle_secret_create, ACL_UPDATE, 0, 0,
      .settings = secret_create_settings },
    { "approle/role/+/custom-secret-id", "secret-id-create", approle_secret_create_custom,
      ACL_UPDATE, 0, 0, .settings = secret_custom_settings },
    { "approle/role/+/secret-id", "secret-id-list", approle_secret_list, ACL_LIST, 0, 0,
      NO_FIELDS },
    { "approle/role/+/secret-id/destroy", "secret-id-destroy", approle_secret_destroy, ACL_UPDATE,
      0, BY_SECRET, .settings = secret_settings },
    { "approle/role/+/secret-id-accessor/destroy", "secret-id-destroy", approle_secret_destroy,
      ACL_UPDATE, 0, BY_ACCESSOR, .settings = secret_accessor_settings },
    { "cert/login", "cert-login", cert_login, ACL_UPDATE, ROUTE_PUBLIC, DOCUMENT_CERT,
      .settings = cert_login_settings },
    { "cert/config", "cert-config-read", cert_config_read, ACL_READ, 0, 0, NO_FIELDS },
    { "cert/config", "cert-config-write", cert_config_write, ACL_UPDATE, ROUTE_CHANGES, 0,
      .settings = cert_config_settings },
    DOCUMENTS("cert/certs", "cert-role", DOCUMENT_CERT, cert_settings, 0),
    { "jwt/login", "jwt-login", jwt_login, ACL_UPDATE, ROUTE_PUBLIC, DOCUMENT_JWT,
      .settings = jwt_login_settings },
    DOCUMENT("jwt/config", "jwt-config", DOCUMENT_JWT_CONFIG, jwt_config_settings, 0),
    DOCUMENTS("jwt/role", "jwt-role", DOCUMENT_JWT, jwt_settings, ROUTE_CREATES),
    { "kubernetes/login", "kubernetes-login", kubernetes_login, ACL_UPDATE, ROUTE_PUBLIC,
      DOCUMENT_KUBERNETES, .settings = jwt_login_settings },
    DOCUMENT("kubernetes/config",
             "kubernetes-config",
             DOCUMENT_KUBERNETES_CONFIG,
             kubernetes_config_settings,
             0),
    DOCUMENTS("kubernetes/role",
              "kubernetes-role",
              DOCUMENT_KUBERNETES,
              kubernetes_settings,
              ROUTE_CREATES),
    { 0 },
};

static bool take_name(const char **path, char out[RINGKEEP_NAME_MAX + 1])
{
    const size_t size = strcspn(*path, "/");
    if (size > RINGKEEP_NAME_MAX) {
        return false;
    }
    memcpy(out, *path, size);
    out[size] = '\0';
    *path += size;
    return named_is_transit_name(out);
}

/* Takes all of `path` up to the literal `suffix` as a nested name. */
static bool take_nested(const char *path, const char *suffix, char *out)
{
    const size_t size = strlen(path) - strlen(suffix);
    if (strlen(path) < strlen(suffix) || size >= GATEWAY_NAME || strcmp(path + size, suffix) != 0) {
        return false;
    }
    memcpy(out, path, size);
    out[size] = '\0';
    return gateway_is_path(out);
}

static bool matches(struct call *c, const struct route *route, const char *path)
{
    size_t count = 0;
    c->argument[0][0] = c->argument[1][0] = '\0';
    size_t type_size = 0;
    if (c->login_path[0] != '\0') {
        type_size = strcspn(route->pattern, "/");
    }
    for (const char *at = route->pattern + type_size; *at != '\0'; at++) {
        if (*at == '#') {
            return take_nested(path, at + 1, c->argument[0]);
        }
        if (*at == '*' || (*at == '?' && *path == '\0')) {
            return true;
        }
        if (*at != '+' && *path++ != (*at == '?' ? '/' : *at)) {
            return false;
        }
        if ((*at == '+' || *at == '?') &&
            (count == CALL_ARGUMENTS || !take_name(&path, c->argument[count++]))) {
            return false;
        }
    }
    return *path == '\0' || (route->capability == ACL_LIST && strcmp(path, "/") == 0);
}

static unsigned capability_of(const struct http_request *r)
{
    char text[FIELD_WORD];
    bool lists = false;
    if (r->method == HTTP_METHOD_PUT || r->method == HTTP_METHOD_POST) {
        return ACL_UPDATE;
    }
    if (r->method == HTTP_METHOD_GET || r->method == HTTP_METHOD_HEAD) {
        if (http_query(r, "list", text, sizeof(text)) && flag_parse(text, &lists) && lists) {
            return ACL_LIST;
        }
        return ACL_READ;
    }
    if (r->method == HTTP_METHOD_LIST) {
        return ACL_LIST;
    }
    if (r->method == HTTP_METHOD_DELETE) {
        return ACL_DELETE;
    }
    return 0;
}

static enum err refuse_method(struct call *c, unsigned allowed)
{
    char methods[48];
    (void)snprintf(
        methods, sizeof(methods), "%s%s%s%s", (allowed & ACL_READ) != 0 ? ", GET, HEAD" : "",
        (allowed & ACL_UPDATE) != 0 ? ", POST, PUT" : "",
        (allowed & ACL_DELETE) != 0 ? ", DELETE" : "", (allowed & ACL_LIST) != 0 ? ", LIST" : "");
    (void)snprintf(c->headers, sizeof(c->headers), "Allow:%s\r\n", methods + 1);
    return call_fail(c, 405, "unsupported operation: this path allows%s", methods + 1);
}

static enum err refuse_path(struct call *c, const char *path)
{
    char name[RINGKEEP_NAME_MAX + 1];
    for (path += strspn(path, "/"); *path != '\0'; path += strspn(path, "/")) {
        if (!take_name(&path, name)) {
            return call_fail(c, 404,
                             "unsupported path: a name has up to %u letters, digits and '_', with "
                             "'.' and '-' between them",
                             RINGKEEP_NAME_MAX);
        }
    }
    return call_fail(c, 404, "unsupported path: the gateway does not offer this route");
}

/* `type` selects among the rows of below_login; NULL allows any row. */
static enum err select_route(struct call *c,
                             const struct route *route,
                             const char *type,
                             const char *path)
{
    const unsigned capability = capability_of(c->request);
    unsigned allowed = 0;
    for (; route->pattern != NULL; route++) {
        if ((type == NULL || gateway_is_within(route->pattern, type)) && matches(c, route, path)) {
            allowed |= route->capability;
        }
        if ((allowed & capability) != 0) {
            c->route = route;
            return ERR_OK;
        }
    }
    if (allowed != 0) {
        return refuse_method(c, allowed);
    }
    return refuse_path(c, path);
}

static enum err select_login_route(struct call *c, const char *type)
{
    return select_route(c, below_login, type,
                        c->request->path + strlen(API_PREFIX "auth/") + strlen(c->login_path));
}

/* These stand for a login method's route until its type is known. */
static const struct route *unresolved(const struct route *route)
{
    static const struct route rows[] = {
        { "", "login", NULL, ACL_UPDATE, ROUTE_PUBLIC, 0, NO_FIELDS },
        { "", "auth-write", NULL, ACL_UPDATE, 0, 0, NO_FIELDS },
        { "", "auth-write", NULL, ACL_UPDATE, ROUTE_CREATES, 0, NO_FIELDS },
        { "", "auth-read", NULL, ACL_READ, 0, 0, NO_FIELDS },
        { "", "auth-list", NULL, ACL_LIST, 0, 0, NO_FIELDS },
        { "", "auth-delete", NULL, ACL_DELETE, 0, 0, NO_FIELDS },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].capability == route->capability &&
            rows[i].flags == (route->flags & (ROUTE_PUBLIC | ROUTE_CREATES))) {
            return &rows[i];
        }
    }
    return route;
}

static enum err find_below_auth(struct call *c, const char *path)
{
    const size_t size = method_path_size(path);
    if (gateway_is_within(path, "token") || size == 0 || size >= sizeof(c->login_path)) {
        return select_route(c, below_auth, NULL, path);
    }
    memcpy(c->login_path, path, size);
    c->login_path[size] = '\0';
    if (method_is_type(c->login_path)) {
        return select_login_route(c, c->login_path);
    }
    TRY(select_login_route(c, NULL));
    c->route = unresolved(c->route);
    return ERR_OK;
}

/* Replaces the message of a 404 whose cause is a doubled slash. */
static enum err explain_slashes(struct call *c, enum err e)
{
    if (e != ERR_OK && c->status == 404 && strstr(c->request->path, "//") != NULL) {
        return call_fail(c, 404,
                         "unsupported path: it has a doubled slash, which Vault redirects and the "
                         "gateway does not; remove the slash at the end of the client's address, "
                         "or at either end of its mount path");
    }
    return e;
}

enum err route_resolve(struct call *c)
{
    if (c->login_path[0] == '\0') {
        return ERR_OK;
    }
    const enum err e = method_get(c->api->store, c->login_path, RINGKEEP_LINEARIZABLE, &c->method);
    if (e == ERR_NOTFOUND) {
        return explain_slashes(
            c, call_fail(c, 404, "no handler for route: no login method is enabled at auth/%s",
                         c->login_path));
    }
    TRY(e);
    return select_login_route(c, text_of(c->method, "type"));
}

static enum err find_by_path(struct call *c)
{
    char first[RINGKEEP_NAME_MAX + 1];
    struct gateway *g = c->api->gateway;
    const bool versioned = strncmp(c->request->path, API_PREFIX, strlen(API_PREFIX)) == 0;
    const char *path = c->request->path + (versioned ? strlen(API_PREFIX) : 0), *rest = path;
    if (!versioned || !take_name(&rest, first) || *rest != '/') {
        return call_fail(c, 404, "unsupported path: expected /v1/MOUNT/...");
    }
    if (strcmp(first, "sys") == 0) {
        return select_route(c, below_sys, NULL, rest + 1);
    }
    if (strcmp(first, "auth") == 0) {
        return find_below_auth(c, rest + 1);
    }
    for (size_t i = 0; i < g->config->transit_mounts; i++) {
        const char *name = g->mounts[i].config->name;
        if (gateway_is_within(path, name) && path[strlen(name)] == '/') {
            c->mount = &g->mounts[i];
            c->served = &c->api->mounts[i];
            return select_route(c, transit_routes, NULL, path + strlen(name) + 1);
        }
    }
    return call_fail(c, 404, "no handler for route: the gateway has no mount '%s'", first);
}

enum err route_find(struct call *c)
{
    return explain_slashes(c, find_by_path(c));
}
