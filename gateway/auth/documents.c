/* SPDX-License-Identifier: Apache-2.0 */
/* Reading, writing and listing policies, roles and issuer settings. As in Vault, a write changes
 * only the fields that it names, except that an issuer's settings are replaced. */
#include "gateway/auth/auth.h"
#include "gateway/limits.h"

/* clang-format off */
#define ROLE_SETTINGS                                                                              \
    { "name", SETTING_TEXT, "role_name" },                                                         \
    { "token_policies", SETTING_LIST, "policies" },                                                \
    { "token_ttl", SETTING_DURATION, "ttl" },                                                      \
    { "token_max_ttl", SETTING_DURATION, "max_ttl" },                                              \
    { "token_explicit_max_ttl", SETTING_DURATION, NULL },                                          \
    { "token_period", SETTING_DURATION, "period" },                                                \
    { "token_no_default_policy", SETTING_FLAG, NULL },                                             \
    { "token_type", SETTING_CHOICE, "|default|service|" }
/* clang-format on */

static const struct setting policy[] = {
    { "name", SETTING_TEXT, NULL },
    { "policy", SETTING_TEXT, "rules" },
    { 0 },
};
static const struct setting approle[] = {
    ROLE_SETTINGS,
    { "role_id", SETTING_TEXT, NULL },
    { "bind_secret_id", SETTING_CHOICE, "|true|" },
    { "secret_id_ttl", SETTING_DURATION, NULL },
    { "secret_id_num_uses", SETTING_NUMBER, NULL },
    { 0 },
};
static const struct setting cert[] = {
    ROLE_SETTINGS,
    { "certificate", SETTING_TEXT, NULL },
    { "display_name", SETTING_TEXT, NULL },
    { "allowed_common_names", SETTING_LIST, NULL },
    { "allowed_organizational_units", SETTING_LIST, NULL },
    { "allowed_dns_sans", SETTING_LIST, NULL },
    { "allowed_email_sans", SETTING_LIST, NULL },
    { "allowed_uri_sans", SETTING_LIST, NULL },
    { 0 },
};
static const struct setting jwt[] = {
    ROLE_SETTINGS,
    { "role_type", SETTING_CHOICE, "|jwt|" },
    { "user_claim", SETTING_TEXT, NULL },
    { "bound_audiences", SETTING_LIST, NULL },
    { "bound_subject", SETTING_TEXT, NULL },
    { "bound_claims", SETTING_MAP, NULL },
    { "bound_claims_type", SETTING_CHOICE, "|string|glob|" },
    { "claim_mappings", SETTING_MAP, NULL },
    { "user_claim_json_pointer", SETTING_FLAG, NULL }, /* a leading slash implies it */
    { "allowed_redirect_uris", SETTING_LIST, NULL },   /* ignored, but hvac requires it */
    { 0 },
};
static const struct setting kubernetes[] = {
    ROLE_SETTINGS,
    { "bound_service_account_names", SETTING_LIST, NULL },
    { "bound_service_account_namespaces", SETTING_LIST, NULL },
    { "audience", SETTING_TEXT, NULL },
    { "alias_name_source", SETTING_CHOICE,
      "|serviceaccount_uid|serviceaccount_name|" }, /* unused */
    { 0 },
};
static const struct setting jwt_config[] = {
    { "jwt_validation_pubkeys", SETTING_LIST, NULL },
    { "jwks", SETTING_TEXT, NULL },
    { "jwks_url", SETTING_TEXT, NULL },
    { "jwks_ca_pem", SETTING_TEXT, NULL },
    { "oidc_discovery_url", SETTING_TEXT, NULL },
    { "oidc_discovery_ca_pem", SETTING_TEXT, NULL },
    { "skip_jwks_validation", SETTING_FLAG, NULL },
    { "jwt_supported_algs", SETTING_LIST, NULL },
    { "namespace_in_state", SETTING_FLAG, NULL }, /* unused, but true by default in Vault */
    { "bound_issuer", SETTING_TEXT, NULL },
    { "default_role", SETTING_TEXT, NULL },
    { 0 },
};
static const struct setting kubernetes_config[] = {
    { "pem_keys", SETTING_LIST, NULL },
    { "jwks", SETTING_TEXT, NULL },
    { "issuer", SETTING_TEXT, NULL },
    { "disable_iss_validation", SETTING_FLAG, NULL },
    { "kubernetes_host", SETTING_TEXT, NULL },
    { "kubernetes_ca_cert", SETTING_TEXT, NULL },
    { "token_reviewer_jwt", SETTING_TEXT, NULL },
    { "token_reviewer_jwt_set", SETTING_FLAG, NULL },
    { "disable_local_ca_jwt", SETTING_FLAG, NULL },
    { 0 },
};

#define ROLE_FIXED(more) "{\"token_num_uses\":0,\"token_bound_cidrs\":[]" more "}"
static const struct {
    const char *space, *method;
    const struct setting *settings;
    enum err (*check)(struct call *c, json_t *document);
    const char *fixed; /* fields that Terraform reads back, with their only supported values */
} kinds[DOCUMENT_KINDS] = {
    [DOCUMENT_POLICY] = { SPACE_POLICY, NULL, policy, policies_check, "{}" },
    [DOCUMENT_APPROLE] = { "gateway/approle", "approle", approle, approle_check,
                           ROLE_FIXED(",\"bind_secret_id\":true,\"secret_id_bound_cidrs\":[],"
                                      "\"local_secret_ids\":false") },
    [DOCUMENT_CERT] = { "gateway/cert", "cert", cert, cert_check,
                        ROLE_FIXED(",\"allowed_names\":[],\"required_extensions\":[]") },
    [DOCUMENT_JWT] = { "gateway/jwt", "jwt", jwt, jwt_check_role,
                       ROLE_FIXED(",\"groups_claim\":\"\",\"clock_skew_leeway\":0,\"expiration_"
                                  "leeway\":0,\"not_before_leeway\":0") },
    [DOCUMENT_KUBERNETES] = { "gateway/kubernetes", "kubernetes", kubernetes, kubernetes_check_role,
                              ROLE_FIXED("") },
    [DOCUMENT_JWT_CONFIG] = { "gateway/jwt-config", "jwt", jwt_config, jwt_check_config, "{}" },
    [DOCUMENT_KUBERNETES_CONFIG] = { "gateway/kubernetes-config", "kubernetes", kubernetes_config,
                                     kubernetes_check_config, "{}" },
};

const char *document_space(unsigned kind)
{
    return kinds[kind].space;
}

static const char *name_of(const struct call *c)
{
    if (c->argument[0][0] == '\0') {
        return CONFIG_NAME;
    }
    return c->argument[0];
}

enum err document_name(const json_t *owner, const char *name, char out[RECORD_NAME])
{
    REQUIRE(snprintf(out, RECORD_NAME, "%s%s", text_of(owner, "scope"), name) < (int)RECORD_NAME &&
                gateway_is_name(name),
            ERR_NOTFOUND);
    return ERR_OK;
}

enum err document_get(struct call *c, unsigned kind, const char *name, json_t **out)
{
    char full[RECORD_NAME];
    TRY(document_name(c->method, name, full));
    return store_read(c->api->store, &(struct ringkeep_record){ kinds[kind].space, full, 0 },
                      RINGKEEP_LINEARIZABLE, out);
}

enum err document_names(struct call *c, unsigned kind, json_t *names)
{
    return store_names_below(c->api->store, kinds[kind].space, text_of(c->method, "scope"),
                             RINGKEEP_LINEARIZABLE, names);
}

enum err document_read(struct call *c)
{
    const unsigned kind = c->route->variant;
    json_auto_t *document = NULL;
    json_auto_t *fixed = json_loads(kinds[kind].fixed, 0, NULL);
    if (kind == DOCUMENT_POLICY) {
        TRY(policies_select(c));
    }
    const enum err e = document_get(c, kind, name_of(c), &document);
    if (e == ERR_NOTFOUND) {
        TRY(call_not_found(c));
    } else {
        TRY(e);
    }
    TRY(settings_complete(kinds[kind].settings, document));
    REQUIRE(json_object_update(document, fixed) == 0, ERR_NOMEM);
    (void)json_object_del(document, "role_id"); /* readable only at role-id, under its own ACL */
    (void)json_object_del(document, "instance");
    (void)json_object_del(document, "application");
    (void)json_object_del(document, "token_reviewer_jwt");
    return call_data(c, json_incref(document));
}

static enum err write_once(struct call *c)
{
    const unsigned kind = c->route->variant;
    char name[RECORD_NAME];
    if (document_name(c->method, name_of(c), name) != ERR_OK) {
        return call_fail(c, 400, "the role's name is too long");
    }
    struct ringkeep_record record = { kinds[kind].space, name, 0 };
    json_auto_t *resolved = NULL;
    json_auto_t *document = json_object();
    const enum err e = store_read(c->api->store, &record, RINGKEEP_LINEARIZABLE, &document);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (kind >= DOCUMENT_JWT_CONFIG) {
        (void)json_object_clear(document);
    }
    TRY(settings_apply(c, kinds[kind].settings, c->body, document));
    if (kind < DOCUMENT_JWT_CONFIG) {
        TRY(set_value(document, "name", json_string(name_of(c))));
    }
    const json_t *policies = json_object_get(document, "token_policies");
    if (list_has(policies, "root")) {
        TRY(call_fail(c, 400, "a login cannot grant the root policy"));
    } else {
        TRY(policies_resolve(c, policies, &resolved));
    }
    TRY(kinds[kind].check(c, document));
    return store_write(c->api->store, &record, document);
}

enum err document_write(struct call *c)
{
    return store_retry(c, write_once);
}

static enum err delete_one(struct call *c, const char *space, const char *name)
{
    char full[RECORD_NAME];
    if (document_name(c->method, name, full) != ERR_OK) {
        return ERR_OK;
    }
    return store_delete(c->api->store, space, full);
}

enum err document_delete(struct call *c)
{
    if (c->route->variant == DOCUMENT_POLICY) {
        TRY(policies_check_deletion(c));
    }
    return delete_one(c, kinds[c->route->variant].space, name_of(c));
}

static enum err delete_kind(struct call *c, unsigned kind)
{
    json_auto_t *names = json_array();
    TRY(document_names(c, kind, names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        TRY(delete_one(c, kinds[kind].space, text_at(names, i)));
    }
    return ERR_OK;
}

enum err document_delete_all(struct call *c)
{
    const char *type = text_of(c->method, "type");
    for (unsigned kind = 0; kind < DOCUMENT_KINDS; kind++) {
        const bool own = kinds[kind].method != NULL && strcmp(kinds[kind].method, type) == 0;
        if (own) {
            TRY(delete_kind(c, kind));
        }
    }
    return delete_one(c, SPACE_ISSUER_KEYS, type);
}

enum err document_list(struct call *c)
{
    json_auto_t *names = json_array();
    TRY(document_names(c, c->route->variant, names));
    if (c->route->variant == DOCUMENT_POLICY) {
        REQUIRE(json_array_append_new(names, json_string("root")) == 0, ERR_NOMEM);
        policies_report_collisions(c, names);
    }
    if (c->route->capability == ACL_LIST) {
        return call_list(c, names);
    }
    return call_data(c, json_pack("{sO sO}", "keys", names, "policies", names));
}
