/* SPDX-License-Identifier: Apache-2.0 */
/* The JWT login: an issuer's signature, and the claims that a role requires. */
#include "gateway/auth/issuer.h"

static struct issuer issuer_of(const json_t *config)
{
    const bool discovers = is_set(config, "oidc_discovery_url");
    return (struct issuer){
        .url = text_of(config, discovers ? "oidc_discovery_url" : "jwks_url"),
        .discovers = discovers,
        .ca_pem = text_of(config, discovers ? "oidc_discovery_ca_pem" : "jwks_ca_pem"),
        .bearer = "",
        .name = text_of(config, "bound_issuer"),
    };
}

enum err jwt_check_config(struct call *c, json_t *config)
{
    JWT_KEYS_SCOPED keys = { .count = 0 };
    const struct issuer from = issuer_of(config);
    const json_t *algorithms = json_object_get(config, "jwt_supported_algs");
    TRY(issuer_given_keys(c, config, "jwt_validation_pubkeys", &keys));
    if ((keys.count > 0) + is_set(config, "jwks_url") + from.discovers != 1) {
        return call_fail(c, 400,
                         "give exactly one of oidc_discovery_url, jwks_url, and the keys "
                         "themselves in jwt_validation_pubkeys or jwks");
    }
    for (size_t i = 0; i < json_array_size(algorithms); i++) {
        if (!jwt_is_algorithm(text_at(algorithms, i))) {
            return call_fail(c, 400, "the algorithm '%.16s' is not supported",
                             text_at(algorithms, i));
        }
    }
    TRY(issuer_check_ca(c, config, "jwks_ca_pem"));
    TRY(issuer_check_ca(c, config, "oidc_discovery_ca_pem"));
    return keys.count > 0 ? ERR_OK
                          : issuer_fetch(c, &from,
                                         !flag_of(config, "skip_jwks_validation") ||
                                             !fetch_accepts_url(from.url));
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

/* Returns the claim that the role does not accept, or NULL. */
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

/* Returns the string claims that claim_mappings selects, under their new names. */
static json_t *map_claims(const json_t *role, const json_t *claims)
{
    json_t *mappings = json_object_get(role, "claim_mappings"), *mapped = json_object();
    for (void *at = json_object_iter(mappings); at != NULL;
         at = json_object_iter_next(mappings, at)) {
        const char *name = json_string_value(json_object_iter_value(at));
        const char *value = json_string_value(claim_at(claims, json_object_iter_key(at)));
        if (name != NULL && value != NULL) {
            (void)json_object_set_new(mapped, name, json_string(value));
        }
    }
    return mapped;
}

static enum err verify(struct call *c, const json_t *config, json_t **claims)
{
    JWT_KEYS_SCOPED keys = { .count = 0 };
    const struct issuer from = issuer_of(config);
    json_auto_t *token = trimmed(bytes_of_text(text_of(c->body, "jwt")));
    json_auto_t *header = jwt_peek(text_or_empty(token), JWT_HEADER);
    TRY(issuer_given_keys(c, config, "jwt_validation_pubkeys", &keys));
    TRY(issuer_verify(c, &from, &keys, text_or_empty(token), claims));
    if (is_set(config, "jwt_supported_algs") &&
        !list_has(json_object_get(config, "jwt_supported_algs"), text_of(header, "alg"))) {
        return call_fail(c, 400, "the JWT's algorithm is not in jwt_supported_algs");
    }
    return ERR_OK;
}

enum err jwt_login(struct call *c)
{
    json_auto_t *config = NULL;
    json_auto_t *role = NULL;
    json_auto_t *claims = NULL;
    TRY(issuer_config(c, DOCUMENT_JWT_CONFIG, &config));
    TRY(verify(c, config, &claims));
    const char *name =
        is_set(c->body, "role") ? text_of(c->body, "role") : text_of(config, "default_role");
    TRY(issuer_role(c, name, &role));
    const char *user_claim = text_of(role, "user_claim"), *mismatch = jwt_mismatch(role, claims);
    const char *who = json_string_value(claim_at(claims, user_claim));
    if (mismatch != NULL || who == NULL) {
        return call_fail(c, 400, "role %s does not accept the JWT's claim '%.64s'", name,
                         mismatch != NULL ? mismatch : user_claim);
    }
    json_auto_t *details = map_claims(role, claims);
    return token_grant(c, name, role, who, details);
}
