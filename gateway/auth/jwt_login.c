/* SPDX-License-Identifier: Apache-2.0 */
/* The JWT login: an issuer's signature, and the claims that a role requires. */
#include "gateway/auth/claims.h"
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
    if (keys.count > 0) {
        return ERR_OK;
    }
    return issuer_fetch(c, &from,
                        !flag_of(config, "skip_jwks_validation") || !fetch_accepts_url(from.url));
}

enum err jwt_check_role(struct call *c, json_t *role)
{
    const size_t bounds = json_array_size(json_object_get(role, "bound_audiences")) +
                          json_object_size(json_object_get(role, "bound_claims")) +
                          json_array_size(json_object_get(role, "token_bound_cidrs")) +
                          strlen(text_of(role, "bound_subject"));
    if (is_set(role, "groups_claim")) {
        call_warn(
            c,
            "a JWT must have the groups_claim, but its groups add no policies: use token_policies");
    }
    if (bounds > 0 && text_of(role, "user_claim")[0] != '\0') {
        return ERR_OK;
    }
    return call_fail(c, 400,
                     "a role needs user_claim, and bound_audiences, bound_subject, bound_claims or "
                     "token_bound_cidrs");
}

static enum err verify(struct call *c, const json_t *config, const json_t *role, json_t **claims)
{
    JWT_KEYS_SCOPED keys = { .count = 0 };
    struct issuer from = issuer_of(config);
    from.leeway = (struct jwt_leeway){ .skew_s = (int64_t)number_of(role, "clock_skew_leeway"),
                                       .expiry_s = (int64_t)number_of(role, "expiration_leeway"),
                                       .start_s = (int64_t)number_of(role, "not_before_leeway") };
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
    const char *name;
    if (is_set(c->body, "role")) {
        name = text_of(c->body, "role");
    } else {
        name = text_of(config, "default_role");
    }
    TRY(issuer_role(c, name, &role));
    TRY(verify(c, config, role, &claims));
    const char *user_claim = text_of(role, "user_claim"), *mismatch = claims_mismatch(role, claims);
    const char *who = json_string_value(claims_at(claims, user_claim));
    if (mismatch != NULL || who == NULL) {
        return call_fail(c, 400, "role %s does not accept the JWT's claim '%.64s'", name,
                         mismatch != NULL ? mismatch : user_claim);
    }
    json_auto_t *details = claims_map(role, claims);
    return token_grant(c, role, who, details);
}
