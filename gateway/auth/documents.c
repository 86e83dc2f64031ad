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
    { "allowed_redirect_uris", SETTING_LIST, NULL }, /* ignored, but hvac requires it */
    { 0 },
};
static const struct setting kubernetes[] = {
    ROLE_SETTINGS,
    { "bound_service_account_names", SETTING_LIST, NULL },
    { "bound_service_account_namespaces", SETTING_LIST, NULL },
    { "audience", SETTING_TEXT, NULL },
    { 0 },
};
static const struct setting jwt_config[] = {
    { "jwt_validation_pubkeys", SETTING_LIST, NULL },
    { "jwks", SETTING_TEXT, NULL },
    { "bound_issuer", SETTING_TEXT, NULL },
    { "default_role", SETTING_TEXT, NULL },
    { 0 },
};
static const struct setting kubernetes_config[] = {
    { "pem_keys", SETTING_LIST, NULL },
    { "jwks", SETTING_TEXT, NULL },
    { "issuer", SETTING_TEXT, NULL },
    { "kubernetes_host", SETTING_TEXT, NULL }, /* clients require it; answered with a warning */
    { 0 },
};

static enum err check_policy(struct call *c, json_t *document)
{
    struct acl acl = { 0 };
    const char *why = "";
    if (strcmp(c->argument[0], "root") == 0) {
        return call_fail(c, 400, "the root policy cannot be changed");
    }
    const bool good =
        acl_add(&acl, text_of(document, "policy"), &why) == ERR_OK && acl.rules.size > 0;
    buf_drop(&acl.rules);
    return good ? ERR_OK : call_fail(c, 400, "invalid policy: %s", why);
}

static const struct {
    const char *space;
    const struct setting *settings;
    enum err (*check)(struct call *c, json_t *document);
} kinds[DOCUMENT_KINDS] = {
    [DOCUMENT_POLICY] = { "gateway/policy", policy, check_policy },
    [DOCUMENT_APPROLE] = { "gateway/approle", approle, approle_check },
    [DOCUMENT_CERT] = { "gateway/cert", cert, cert_check },
    [DOCUMENT_JWT] = { "gateway/jwt", jwt, jwt_check_role },
    [DOCUMENT_KUBERNETES] = { "gateway/kubernetes", kubernetes, kubernetes_check_role },
    [DOCUMENT_JWT_CONFIG] = { "gateway/jwt-config", jwt_config, jwt_check_config },
    [DOCUMENT_KUBERNETES_CONFIG] = { "gateway/kubernetes-config", kubernetes_config,
                                     jwt_check_config },
};

const char *document_space(unsigned kind)
{
    return kinds[kind].space;
}

const char *document_label(unsigned kind)
{
    return kinds[kind].space + strlen("gateway/");
}

static const char *name_of(const struct call *c)
{
    return c->argument[0][0] == '\0' ? CONFIG_NAME : c->argument[0];
}

enum err document_get(struct gateway_mount *m, unsigned kind, const char *name, json_t **out)
{
    return store_read(m, &(struct ringkeep_record){ kinds[kind].space, name, 0 },
                      RINGKEEP_LINEARIZABLE, out);
}

enum err document_read(struct call *c)
{
    json_auto_t *document = NULL;
    const enum err e = document_get(c->api->store, c->route->variant, name_of(c), &document);
    TRY(e == ERR_NOTFOUND ? call_not_found(c) : e);
    for (const struct setting *s = kinds[c->route->variant].settings; s->name != NULL; s++) {
        json_t *value = json_object_get(document, s->name);
        if (value == NULL || s->other == NULL || s->kind == SETTING_CHOICE ||
            strcmp(s->name, "name") == 0) {
            continue;
        }
        TRY(set_value(document, s->other, json_incref(value)));
    }
    (void)json_object_del(document, "role_id"); /* readable only at role-id, under its own ACL */
    (void)json_object_del(document, "instance");
    return call_data(c, json_incref(document));
}

enum err policies_check(struct call *c, const json_t *policies)
{
    for (size_t i = 0; i < json_array_size(policies); i++) {
        if (i >= LIMIT_GATEWAY_POLICIES || !gateway_is_name(text_at(policies, i))) {
            return call_fail(c, 400, "policies must be at most %u valid names",
                             LIMIT_GATEWAY_POLICIES);
        }
    }
    return ERR_OK;
}

static enum err write_once(struct call *c)
{
    const unsigned kind = c->route->variant;
    struct ringkeep_record record = { kinds[kind].space, name_of(c), 0 };
    json_auto_t *document = json_object();
    const enum err e = store_read(c->api->store, &record, RINGKEEP_LINEARIZABLE, &document);
    TRY(e == ERR_NOTFOUND ? ERR_OK : e);
    if (kind >= DOCUMENT_JWT_CONFIG) {
        (void)json_object_clear(document);
    }
    TRY(settings_apply(c, kinds[kind].settings, c->body, document));
    if (kind < DOCUMENT_JWT_CONFIG) {
        TRY(set_value(document, "name", json_string(record.name)));
    }
    const json_t *policies = json_object_get(document, "token_policies");
    TRY(list_has(policies, "root") ? call_fail(c, 400, "a login cannot grant the root policy")
                                   : policies_check(c, policies));
    TRY(kinds[kind].check(c, document));
    return store_write(c->api->store, &record, document);
}

enum err document_write(struct call *c)
{
    TRY(store_retry(c, write_once));
    if (text_of(c->body, "kubernetes_host")[0] != '\0') {
        return call_auth(c, json_null(),
                         "kubernetes_host is never contacted: a service account token is accepted "
                         "until it expires, even if its pod is deleted");
    }
    return ERR_OK;
}

enum err document_delete(struct call *c)
{
    return store_delete(c->api->store, kinds[c->route->variant].space, name_of(c));
}

enum err document_list(struct call *c)
{
    json_auto_t *names = json_array();
    TRY(store_names(c->api->store, kinds[c->route->variant].space, names));
    if (c->route->variant == DOCUMENT_POLICY &&
        json_array_append_new(names, json_string("root")) != 0) {
        return ERR_NOMEM;
    }
    return c->route->capability == ACL_LIST
               ? call_list(c, names)
               : call_data(c, json_pack("{sO sO}", "keys", names, "policies", names));
}
