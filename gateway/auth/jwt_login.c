/* SPDX-License-Identifier: Apache-2.0 */
/* The JWT and Kubernetes logins. Both verify a token with stored keys and contact no issuer. */
#include "base/clock.h"
#include "gateway/auth/auth.h"
#include "http/jwt.h"

#define ACCOUNT_PREFIX "system:serviceaccount:"

static enum err read_keys(struct call *c,
                          const json_t *config,
                          bool kubernetes,
                          struct jwt_keys *keys)
{
    const char *field = kubernetes ? "pem_keys" : "jwt_validation_pubkeys", *why = "";
    const json_t *pems = json_object_get(config, field);
    const struct bytes set = bytes_of_text(text_of(config, "jwks"));
    enum err e = set.size == 0 ? ERR_OK : jwt_keys_add_jwks(keys, set, &why);
    for (size_t i = 0; e == ERR_OK && i < json_array_size(pems); i++) {
        e = jwt_keys_add_pem(keys, bytes_of_text(text_at(pems, i)), &why);
    }
    if (e != ERR_OK) {
        return call_fail(c, 400, "%s", why);
    }
    return keys->count > 0
               ? ERR_OK
               : call_fail(c, 400,
                           "%s or jwks is required: the gateway does not contact the issuer",
                           field);
}

enum err jwt_check_config(struct call *c, json_t *config)
{
    JWT_KEYS_SCOPED keys = { .count = 0 };
    return read_keys(c, config, c->route->variant == DOCUMENT_KUBERNETES_CONFIG, &keys);
}

enum err jwt_check_role(struct call *c, json_t *role)
{
    const size_t bounds = json_array_size(json_object_get(role, "bound_audiences")) +
                          json_object_size(json_object_get(role, "bound_claims")) +
                          strlen(text_of(role, "bound_subject"));
    return bounds > 0 && text_of(role, "user_claim")[0] != '\0'
               ? ERR_OK
               : call_fail(
                     c, 400,
                     "a role needs user_claim, and bound_audiences, bound_subject or bound_claims");
}

enum err kubernetes_check_role(struct call *c, json_t *role)
{
    return json_array_size(json_object_get(role, "bound_service_account_names")) > 0 &&
                   json_array_size(json_object_get(role, "bound_service_account_namespaces")) > 0
               ? ERR_OK
               : call_fail(c, 400,
                           "a role needs bound_service_account_names and "
                           "bound_service_account_namespaces");
}

/* Looks up a claim. A name that starts with a slash is a path through nested objects. */
static const json_t *claim_at(const json_t *claims, const char *name)
{
    if (name[0] != '/') {
        return json_object_get(claims, name);
    }
    for (size_t size = 0; name[0] == '/'; name += size + 1) {
        size = strcspn(name + 1, "/");
        claims = json_object_getn(claims, name + 1, size);
    }
    return claims;
}

/* Compares a claim with a role's required value. If either is a list, any element may match. */
static bool claim_matches(const json_t *wanted, const json_t *given, bool glob)
{
    const json_t *list = json_is_array(wanted) ? wanted : given;
    if (json_is_array(list)) {
        for (size_t i = 0; i < json_array_size(list); i++) {
            const json_t *element = json_array_get(list, i);
            if (list == wanted ? claim_matches(element, given, glob)
                               : claim_matches(wanted, element, glob)) {
                return true;
            }
        }
        return false;
    }
    if (glob && json_is_string(wanted) && json_is_string(given)) {
        return glob_matches(json_string_value(wanted), bytes_of_text(json_string_value(given)));
    }
    return json_equal(wanted, given) != 0;
}

/* These two return the claim that the role does not accept, or NULL. */
static const char *jwt_mismatch(const json_t *role, const json_t *claims)
{
    const json_t *audiences = json_object_get(role, "bound_audiences"),
                 *audience = json_object_get(claims, "aud");
    const char *subject = text_of(role, "bound_subject");
    const bool glob = strcmp(text_of(role, "bound_claims_type"), "glob") == 0;
    json_t *bound = json_object_get(role, "bound_claims");
    if ((audience != NULL || json_array_size(audiences) > 0) &&
        !claim_matches(audiences, audience, false)) {
        return "aud";
    }
    for (void *at = json_object_iter(bound); at != NULL; at = json_object_iter_next(bound, at)) {
        if (!claim_matches(json_object_iter_value(at), claim_at(claims, json_object_iter_key(at)),
                           glob)) {
            return json_object_iter_key(at);
        }
    }
    return subject[0] == '\0' || strcmp(subject, text_of(claims, "sub")) == 0 ? NULL : "sub";
}

static const char *kubernetes_mismatch(const json_t *role, const json_t *claims)
{
    const char *audience = text_of(role, "audience"), *subject = text_of(claims, "sub");
    /* As in a TokenReview, the default audience is the API server's, which equals the issuer. */
    if (!jwt_has_audience(claims, audience[0] != '\0' ? audience : text_of(claims, "iss"))) {
        return "aud";
    }
    if (strncmp(subject, ACCOUNT_PREFIX, strlen(ACCOUNT_PREFIX)) != 0) {
        return "sub";
    }
    const char *space = subject + strlen(ACCOUNT_PREFIX), *colon = strchr(space, ':');
    const bool bound = colon != NULL &&
                       any_glob_matches(json_object_get(role, "bound_service_account_namespaces"),
                                        bytes_of(space, (size_t)(colon - space))) &&
                       any_glob_matches(json_object_get(role, "bound_service_account_names"),
                                        bytes_of_text(colon + 1));
    return bound ? NULL : "sub";
}

enum err jwt_login(struct call *c)
{
    const bool kubernetes = c->route->variant == DOCUMENT_KUBERNETES;
    JWT_KEYS_SCOPED keys = { .count = 0 };
    json_auto_t *config = NULL;
    json_auto_t *role = NULL;
    json_auto_t *claims = NULL;
    enum err e =
        document_get(c->api->store, kubernetes ? DOCUMENT_KUBERNETES_CONFIG : DOCUMENT_JWT_CONFIG,
                     CONFIG_NAME, &config);
    TRY(e == ERR_NOTFOUND ? call_fail(c, 400, "auth/%s/config has not been written",
                                      document_label(c->route->variant))
                          : e);
    TRY(read_keys(c, config, kubernetes, &keys));
    const char *issuer = text_of(config, kubernetes ? "issuer" : "bound_issuer"),
               *token = text_of(c->body, "jwt"), *why = "";
    if (jwt_verify(&keys, bytes_of(token, strcspn(token, "\r\n")),
                   issuer[0] == '\0' ? NULL : issuer, clock_wall_s(clock_system()), &claims,
                   &why) != ERR_OK) {
        return call_fail(c, 400, "%s", why);
    }
    const char *name = text_of(c->body, "role")[0] != '\0' ? text_of(c->body, "role")
                                                           : text_of(config, "default_role");
    e = document_get(c->api->store, c->route->variant, name, &role);
    TRY(e == ERR_NOTFOUND ? call_fail(c, 400, "role '%.64s' does not exist", name) : e);
    const char *user_claim = kubernetes ? "sub" : text_of(role, "user_claim");
    const char *who = json_string_value(claim_at(claims, user_claim));
    const char *mismatch =
        kubernetes ? kubernetes_mismatch(role, claims) : jwt_mismatch(role, claims);
    if (mismatch != NULL || who == NULL) {
        return call_fail(c, 400, "role %s does not accept the JWT's claim '%.64s'", name,
                         mismatch != NULL ? mismatch : user_claim);
    }
    return token_grant(c, name, role, who);
}
