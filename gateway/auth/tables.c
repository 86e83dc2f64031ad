/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of the sys/ and auth/ routes. */
#include "gateway/auth/tables.h"

/* clang-format off */
#define OTHERS_IGNORED { .use = SETTING_IGNORED }
#define ROLE_SETTINGS                                                                              \
    { "name", SETTING_TEXT, "role_name", SETTING_IGNORED },                                        \
    { "token_policies", SETTING_LIST, "policies", SETTING_HONORED },                               \
    { "token_ttl", SETTING_DURATION, "ttl", SETTING_HONORED },                                     \
    { "token_max_ttl", SETTING_DURATION, "max_ttl", SETTING_HONORED },                             \
    { "token_explicit_max_ttl", SETTING_DURATION, NULL, SETTING_HONORED },                         \
    { "token_period", SETTING_DURATION, "period", SETTING_HONORED },                               \
    { "token_no_default_policy", SETTING_FLAG, NULL, SETTING_HONORED },                            \
    { "token_bound_cidrs", SETTING_LIST, "bound_cidrs", SETTING_HONORED },                         \
    { "token_strictly_bind_ip", SETTING_FLAG, NULL, SETTING_HONORED },                             \
    { "token_num_uses", SETTING_NUMBER, "num_uses", SETTING_HONORED },                             \
    { "alias_metadata", SETTING_MAP, NULL, SETTING_ECHOED },                                       \
    { "token_type", SETTING_CHOICE, "|default|service|batch|default-service|default-batch|",       \
      SETTING_HONORED }
#define SECRET_ID_SETTINGS                                                                         \
    { "metadata", SETTING_TEXT, NULL, SETTING_HONORED },                                           \
    { "ttl", SETTING_DURATION, NULL, SETTING_HONORED },                                            \
    { "num_uses", SETTING_NUMBER, NULL, SETTING_HONORED },                                         \
    { "cidr_list", SETTING_LIST, NULL, SETTING_HONORED },                                          \
    { "token_bound_cidrs", SETTING_LIST, NULL, SETTING_HONORED }
#define MOUNT_SETTINGS                                                                             \
    { "type", SETTING_TEXT, NULL, SETTING_HONORED },                                               \
    { "description", SETTING_TEXT, NULL, SETTING_HONORED },                                        \
    { "options", SETTING_MAP, NULL, SETTING_IGNORED },                                             \
    { "local", SETTING_FLAG, NULL, SETTING_IGNORED },                                              \
    { "seal_wrap", SETTING_FLAG, NULL, SETTING_IGNORED },                                          \
    { "external_entropy_access", SETTING_FLAG, NULL, SETTING_IGNORED }
#define TUNING_SETTINGS                                                                            \
    { "default_lease_ttl", SETTING_DURATION, NULL, SETTING_HONORED },                              \
    { "max_lease_ttl", SETTING_DURATION, NULL, SETTING_HONORED },                                  \
    { "force_no_cache", SETTING_FLAG, NULL, SETTING_IGNORED },                                     \
    { "token_type", SETTING_CHOICE, "|default-service|service|", SETTING_HONORED },                \
    { "listing_visibility", SETTING_CHOICE, "||hidden|unauth|", SETTING_IGNORED },                 \
    { "audit_non_hmac_request_keys", SETTING_LIST, NULL, SETTING_IGNORED },                        \
    { "audit_non_hmac_response_keys", SETTING_LIST, NULL, SETTING_IGNORED }
/* clang-format on */

const struct setting policy_settings[] = {
    { "name", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "policy", SETTING_TEXT, "rules", SETTING_HONORED },
    { "modified", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "version", SETTING_NUMBER, NULL, SETTING_IGNORED },
    { "cas_required", SETTING_FLAG, NULL, SETTING_REFUSED },
    { 0 },
};

const struct setting capabilities_settings[] = {
    { "paths", SETTING_LIST, "path", SETTING_HONORED },
    { "token", SETTING_TEXT, NULL, SETTING_HONORED },
    { "accessor", SETTING_TEXT, NULL, SETTING_HONORED },
    { 0 },
};

const struct setting mount_settings[] = {
    MOUNT_SETTINGS,
    { 0 },
};

const struct setting tuning_settings[] = {
    TUNING_SETTINGS,
    { 0 },
};

const struct setting enable_settings[] = {
    MOUNT_SETTINGS,
    { "config", SETTING_MAP, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting tune_settings[] = {
    TUNING_SETTINGS,
    { "description", SETTING_TEXT, NULL, SETTING_HONORED },
    { "options", SETTING_MAP, NULL, SETTING_IGNORED },
    { 0 },
};

const struct setting token_create_settings[] = {
    { "policies", SETTING_LIST, NULL, SETTING_HONORED },
    { "display_name", SETTING_TEXT, NULL, SETTING_HONORED },
    { "meta", SETTING_MAP, NULL, SETTING_HONORED },
    { "ttl", SETTING_DURATION, "lease", SETTING_HONORED },
    { "period", SETTING_DURATION, NULL, SETTING_HONORED },
    { "explicit_max_ttl", SETTING_DURATION, NULL, SETTING_HONORED },
    { "num_uses", SETTING_NUMBER, NULL, SETTING_HONORED },
    { "renewable", SETTING_FLAG, NULL, SETTING_HONORED },
    { "no_parent", SETTING_FLAG, NULL, SETTING_HONORED },
    { "no_expiry", SETTING_FLAG, NULL, SETTING_HONORED },
    { "no_default_policy", SETTING_FLAG, NULL, SETTING_HONORED },
    { "type", SETTING_CHOICE, "|service|batch|", SETTING_HONORED },
    { "id", SETTING_TEXT, NULL, SETTING_REFUSED },
    { "entity_alias", SETTING_TEXT, NULL, SETTING_REFUSED },
    { 0 },
};

const struct setting token_renew_settings[] = {
    { "increment", SETTING_DURATION, NULL, SETTING_HONORED },
    { "token", SETTING_TEXT, NULL, SETTING_HONORED },
    { "accessor", SETTING_TEXT, NULL, SETTING_HONORED },
    { 0 },
};

const struct setting token_settings[] = {
    { "token", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting accessor_settings[] = {
    { "accessor", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting approle_settings[] = {
    ROLE_SETTINGS,
    { "role_id", SETTING_TEXT, NULL, SETTING_HONORED },
    { "bind_secret_id", SETTING_FLAG, NULL, SETTING_HONORED },
    { "secret_id_bound_cidrs", SETTING_LIST, "bound_cidr_list", SETTING_HONORED },
    { "secret_id_ttl", SETTING_DURATION, NULL, SETTING_HONORED },
    { "secret_id_num_uses", SETTING_NUMBER, NULL, SETTING_HONORED },
    { "local_secret_ids", SETTING_FLAG, NULL, SETTING_IGNORED },
    { 0 },
};

const struct setting role_id_settings[] = {
    { "role_id", SETTING_TEXT, NULL, SETTING_HONORED },
    { 0 },
};

const struct setting secret_create_settings[] = {
    SECRET_ID_SETTINGS,
    { 0 },
};

const struct setting secret_custom_settings[] = {
    { "secret_id", SETTING_TEXT, NULL, SETTING_HONORED },
    SECRET_ID_SETTINGS,
    { 0 },
};

const struct setting secret_settings[] = {
    { "secret_id", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting secret_accessor_settings[] = {
    { "secret_id_accessor", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting approle_login_settings[] = {
    { "role_id", SETTING_TEXT, NULL, SETTING_HONORED },
    { "secret_id", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting cert_settings[] = {
    ROLE_SETTINGS,
    { "certificate", SETTING_TEXT, NULL, SETTING_HONORED },
    { "display_name", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "allowed_names", SETTING_LIST, NULL, SETTING_HONORED },
    { "allowed_common_names", SETTING_LIST, NULL, SETTING_HONORED },
    { "allowed_organizational_units", SETTING_LIST, NULL, SETTING_HONORED },
    { "allowed_dns_sans", SETTING_LIST, NULL, SETTING_HONORED },
    { "allowed_email_sans", SETTING_LIST, NULL, SETTING_HONORED },
    { "allowed_uri_sans", SETTING_LIST, NULL, SETTING_HONORED },
    { "allowed_metadata_extensions", SETTING_LIST, NULL, SETTING_IGNORED },
    { "required_extensions", SETTING_LIST, NULL, SETTING_REFUSED },
    { "ocsp_enabled", SETTING_FLAG, NULL, SETTING_REFUSED },
    { "ocsp_ca_certificates", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "ocsp_servers_override", SETTING_LIST, NULL, SETTING_IGNORED },
    { "ocsp_fail_open", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "ocsp_query_all_servers", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "ocsp_max_retries", SETTING_NUMBER, NULL, SETTING_ECHOED },
    { "ocsp_this_update_max_age", SETTING_DURATION, NULL, SETTING_ECHOED },
    { 0 },
};

const struct setting cert_config_settings[] = {
    { "disable_binding", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "enable_identity_alias_metadata", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "ocsp_cache_size", SETTING_NUMBER, NULL, SETTING_IGNORED },
    { 0 },
};

const struct setting cert_login_settings[] = {
    { "name", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting jwt_settings[] = {
    ROLE_SETTINGS,
    { "role_type", SETTING_CHOICE, "|jwt|", SETTING_HONORED },
    { "user_claim", SETTING_TEXT, NULL, SETTING_HONORED },
    { "user_claim_json_pointer", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "groups_claim", SETTING_TEXT, NULL, SETTING_HONORED },
    { "bound_audiences", SETTING_LIST, NULL, SETTING_HONORED },
    { "bound_subject", SETTING_TEXT, NULL, SETTING_HONORED },
    { "bound_claims", SETTING_MAP, NULL, SETTING_HONORED },
    { "bound_claims_type", SETTING_CHOICE, "|string|glob|", SETTING_HONORED },
    { "claim_mappings", SETTING_MAP, NULL, SETTING_HONORED },
    { "clock_skew_leeway", SETTING_LEEWAY, NULL, SETTING_HONORED },
    { "expiration_leeway", SETTING_LEEWAY, NULL, SETTING_HONORED },
    { "not_before_leeway", SETTING_LEEWAY, NULL, SETTING_HONORED },
    { "token_policies_template_claims", SETTING_FLAG, NULL, SETTING_REFUSED },
    { "allowed_redirect_uris", SETTING_LIST, NULL, SETTING_IGNORED },
    { "callback_mode", SETTING_CHOICE, "|client|direct|device|", SETTING_IGNORED },
    { "max_age", SETTING_DURATION, NULL, SETTING_IGNORED },
    { "oauth2_metadata", SETTING_LIST, NULL, SETTING_IGNORED },
    { "oidc_disable_confirmation", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "oidc_scopes", SETTING_LIST, NULL, SETTING_IGNORED },
    { "poll_interval", SETTING_NUMBER, NULL, SETTING_IGNORED },
    { "verbose_oidc_logging", SETTING_FLAG, NULL, SETTING_IGNORED },
    { 0 },
};

const struct setting jwt_config_settings[] = {
    { "jwt_validation_pubkeys", SETTING_LIST, NULL, SETTING_HONORED },
    { "jwks", SETTING_TEXT, NULL, SETTING_HONORED },
    { "jwks_url", SETTING_TEXT, NULL, SETTING_HONORED },
    { "jwks_ca_pem", SETTING_TEXT, NULL, SETTING_HONORED },
    { "oidc_discovery_url", SETTING_TEXT, NULL, SETTING_HONORED },
    { "oidc_discovery_ca_pem", SETTING_TEXT, NULL, SETTING_HONORED },
    { "skip_jwks_validation", SETTING_FLAG, NULL, SETTING_HONORED },
    { "jwt_supported_algs", SETTING_LIST, NULL, SETTING_HONORED },
    { "bound_issuer", SETTING_TEXT, NULL, SETTING_HONORED },
    { "default_role", SETTING_TEXT, NULL, SETTING_HONORED },
    { "namespace_in_state", SETTING_FLAG, NULL, SETTING_IGNORED },
    { "oidc_client_id", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "oidc_response_mode", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "oidc_response_types", SETTING_LIST, NULL, SETTING_IGNORED },
    { "status", SETTING_TEXT, NULL, SETTING_IGNORED },
    { "oidc_client_secret", SETTING_TEXT, NULL, SETTING_REFUSED },
    { "override_allowed_server_names", SETTING_LIST, NULL, SETTING_REFUSED },
    { "provider_config", SETTING_MAP, NULL, SETTING_REFUSED },
    { 0 },
};

const struct setting jwt_login_settings[] = {
    { "role", SETTING_TEXT, NULL, SETTING_HONORED },
    { "jwt", SETTING_TEXT, NULL, SETTING_HONORED },
    OTHERS_IGNORED,
};

const struct setting kubernetes_settings[] = {
    ROLE_SETTINGS,
    { "bound_service_account_names", SETTING_LIST, NULL, SETTING_HONORED },
    { "bound_service_account_namespaces", SETTING_LIST, NULL, SETTING_HONORED },
    { "bound_service_account_namespace_selector", SETTING_TEXT, NULL, SETTING_REFUSED },
    { "audience", SETTING_TEXT, NULL, SETTING_HONORED },
    { "alias_name_source", SETTING_CHOICE, "|serviceaccount_uid|serviceaccount_name|",
      SETTING_IGNORED },
    { 0 },
};

const struct setting kubernetes_config_settings[] = {
    { "pem_keys", SETTING_LIST, NULL, SETTING_HONORED },
    { "jwks", SETTING_TEXT, NULL, SETTING_HONORED },
    { "issuer", SETTING_TEXT, NULL, SETTING_HONORED },
    { "disable_iss_validation", SETTING_FLAG, NULL, SETTING_HONORED },
    { "kubernetes_host", SETTING_TEXT, NULL, SETTING_HONORED },
    { "kubernetes_ca_cert", SETTING_TEXT, NULL, SETTING_HONORED },
    { "token_reviewer_jwt", SETTING_TEXT, NULL, SETTING_HONORED },
    { "token_reviewer_jwt_set", SETTING_FLAG, NULL, SETTING_HONORED },
    { "disable_local_ca_jwt", SETTING_FLAG, NULL, SETTING_HONORED },
    { "use_annotations_as_alias_metadata", SETTING_FLAG, NULL, SETTING_ECHOED },
    { 0 },
};
