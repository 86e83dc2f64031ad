/* SPDX-License-Identifier: Apache-2.0 */
/* Reading, writing and listing policies, roles and issuer settings. As in Vault, a write changes
 * only the fields that it names, except that an issuer's settings are replaced. */
#include "client/named/transit_name.h"
#include "gateway/auth/quotas.h"
#include "gateway/auth/tables.h"

static const struct {
    const char *space, *method;
    const struct setting *settings;
    enum err (*check)(struct call *c, json_t *document);
} kinds[DOCUMENT_KINDS] = {
    [DOCUMENT_POLICY] = { SPACE_POLICY, NULL, policy_settings, policies_check },
    [DOCUMENT_APPROLE] = { "gateway/approle", "approle", approle_settings, approle_check },
    [DOCUMENT_CERT] = { "gateway/cert", "cert", cert_settings, cert_check },
    [DOCUMENT_JWT] = { "gateway/jwt", "jwt", jwt_settings, jwt_check_role },
    [DOCUMENT_KUBERNETES] = { "gateway/kubernetes", "kubernetes", kubernetes_settings,
                              kubernetes_check_role },
    [DOCUMENT_QUOTA] = { SPACE_QUOTA, NULL, quota_settings, quotas_check },
    [DOCUMENT_JWT_CONFIG] = { "gateway/jwt-config", "jwt", jwt_config_settings, jwt_check_config },
    [DOCUMENT_KUBERNETES_CONFIG] = { "gateway/kubernetes-config", "kubernetes",
                                     kubernetes_config_settings, kubernetes_check_config },
};

const char *document_space(unsigned kind)
{
    return kinds[kind].space;
}

static bool is_role(unsigned kind)
{
    return kind != DOCUMENT_POLICY && kind < DOCUMENT_QUOTA;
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
                named_is_transit_name(name),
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

static enum err show(struct call *c, json_t *document)
{
    /* The role id is readable only at role-id, under its own ACL. */
    static const char *const hidden[] = { "role_id",
                                          "instance",
                                          "application",
                                          "token_reviewer_jwt",
                                          "oidc_client_secret",
                                          "status",
                                          "bound_cidr_list",
                                          "bound_cidrs",
                                          "num_uses",
                                          "modified",
                                          "version",
                                          NULL };
    const unsigned kind = c->route->variant;
    if (kind == DOCUMENT_APPROLE) {
        TRY(set_value(document, "bind_secret_id", json_boolean(approle_needs_secret(document))));
    }
    TRY(settings_complete(kinds[kind].settings, document));
    for (const char *const *name = hidden; *name != NULL; name++) {
        (void)json_object_del(document, *name);
    }
    return call_data(c, json_incref(document));
}

enum err document_read(struct call *c)
{
    const unsigned kind = c->route->variant;
    json_auto_t *document = NULL;
    if (kind == DOCUMENT_POLICY) {
        TRY(policies_select(c));
    } else if (is_role(kind)) {
        TRY(role_select(c, kind, &document));
    }
    const enum err e = document_get(c, kind, name_of(c), &document);
    if (e == ERR_NOTFOUND && kind == DOCUMENT_POLICY) {
        TRY(policies_built_in(c, &document));
    } else if (e == ERR_NOTFOUND) {
        TRY(call_not_found(c));
    } else {
        TRY(e);
    }
    return show(c, document);
}

/* Where a route tells the two apart, neither of `create` and `update` includes the other. */
static enum err check_capability(struct call *c, bool exists)
{
    if ((c->route->flags & ROUTE_CREATES) == 0 ||
        (c->capabilities & (exists ? ACL_UPDATE : ACL_CREATE)) != 0) {
        return ERR_OK;
    }
    return call_fail(c, 403, "permission denied: %s role requires the capability %s",
                     exists ? "an existing" : "a new", exists ? "update" : "create");
}

static enum err write_once(struct call *c)
{
    const unsigned kind = c->route->variant;
    char name[RECORD_NAME];
    if (document_name(c->method, name_of(c), name) != ERR_OK) {
        return call_fail(c, 400, "the role's name is too long");
    }
    struct ringkeep_record record = { kinds[kind].space, name, 0 };
    json_auto_t *document = json_object();
    const enum err e = store_read(c->api->store, &record, RINGKEEP_LINEARIZABLE, &document);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    TRY(check_capability(c, e == ERR_OK));
    json_auto_t *before = json_copy(document);
    REQUIRE(before != NULL, ERR_NOMEM);
    if (kind >= DOCUMENT_JWT_CONFIG || c->replaces) {
        json_auto_t *kept = json_pack("{sO*}", "instance", json_object_get(document, "instance"));
        (void)json_object_clear(document);
        REQUIRE(json_object_update(document, kept) == 0, ERR_NOMEM);
    }
    TRY(settings_apply(c, c->route->settings, c->body, document));
    if (kind < DOCUMENT_JWT_CONFIG) {
        TRY(set_value(document, "name", json_string(name_of(c))));
    }
    if (is_role(kind)) {
        TRY(role_check(c, document));
    }
    TRY(kinds[kind].check(c, document));
    if (c->dry_run) {
        return show(c, document);
    }
    if (kind != DOCUMENT_APPROLE) {
        return store_write(c->api->store, &record, document);
    }
    TRY(role_id_prepare(c, before, document));
    TRY(store_write(c->api->store, &record, document));
    return role_id_release(c, before);
}

enum err document_write(struct call *c)
{
    if (is_role(c->route->variant)) {
        TRY(role_select_for_change(c, c->route->variant));
    }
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

static enum err delete_document(struct call *c, unsigned kind, const char *name)
{
    json_auto_t *role = NULL;
    const bool has_id = kind == DOCUMENT_APPROLE && document_get(c, kind, name, &role) == ERR_OK;
    TRY(delete_one(c, kinds[kind].space, name));
    if (has_id) {
        return role_id_release(c, role);
    }
    return ERR_OK;
}

enum err document_delete(struct call *c)
{
    if (c->route->variant == DOCUMENT_POLICY) {
        TRY(policies_check_deletion(c));
    } else if (is_role(c->route->variant)) {
        TRY(role_select_for_change(c, c->route->variant));
    }
    return delete_document(c, c->route->variant, name_of(c));
}

static enum err delete_kind(struct call *c, unsigned kind)
{
    json_auto_t *names = json_array();
    TRY(document_names(c, kind, names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        TRY(delete_document(c, kind, text_at(names, i)));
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
