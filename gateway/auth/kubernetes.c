/* SPDX-License-Identifier: Apache-2.0 */
/* The Kubernetes login. With a reviewer's token, the API server's TokenReview always decides.
 * Without one, the client's token asks for its own review; if it may not, or the server is down,
 * the cluster's keys verify it. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "gateway/auth/claims.h"
#include "gateway/auth/issuer.h"

#define POD_DIRECTORY "/var/run/secrets/kubernetes.io/serviceaccount"
#define API_AUDIENCE "https://kubernetes.default.svc"
#define NO_CA                                                                                      \
    "without kubernetes_ca_cert or a pod's ca.crt, the gateway trusts only the system's CAs, "     \
    "which rarely sign an API server's certificate"
#define GIVE_REVIEWER "set token_reviewer_jwt, or the Helm chart's gateway.tokenReview"

struct login {
    json_t *config, *role, *token;
    json_t *claims; /* not to be trusted until `authenticate` has succeeded */
    json_t *ca, *reviewer;
    struct jwt_keys given;
};

static void login_drop(struct login *l)
{
    json_decref(l->config);
    json_decref(l->role);
    json_decref(l->token);
    json_decref(l->claims);
    json_decref(l->ca);
    json_decref(l->reviewer);
    jwt_keys_drop(&l->given);
}
#define LOGIN_SCOPED __attribute__((cleanup(login_drop))) struct login

/* -- the configuration ------------------------------------------------------------------ */

/* Configurations from 0.4.0 have only keys, and any text as their host. */
static bool is_offline(const struct login *l)
{
    return l->given.count > 0 && !is_set(l->config, "kubernetes_ca_cert") &&
           !is_set(l->config, "token_reviewer_jwt");
}

static json_t *url_of(const json_t *config, const char *path)
{
    const char *host = text_of(config, "kubernetes_host");
    const size_t size = strlen(host);
    return json_sprintf("%s%.*s%s", strstr(host, "://") == NULL ? "https://" : "",
                        (int)(size > 0 && host[size - 1] == '/' ? size - 1 : size), host, path);
}

/* Reads a field, or else the file of the gateway's own pod, which the kubelet keeps replacing. */
static enum err field_or_file(
    struct call *c, const json_t *config, const char *field, const char *file, json_t **out)
{
    BUF_SCOPED content = { 0 };
    const char *directory = c->api->gateway->config->transit.service_account;
    char path[PATH_MAX];
    if (is_set(config, field) || flag_of(config, "disable_local_ca_jwt")) {
        *out = trimmed(bytes_of_text(text_of(config, field)));
        REQUIRE(*out != NULL, ERR_NOMEM);
        return ERR_OK;
    }
    (void)snprintf(path, sizeof(path), "%s/%s", directory[0] == '\0' ? POD_DIRECTORY : directory,
                   file);
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 ? errno == ENOENT : buf_read(&content, fd, LIMIT_FETCH_BODY) == ERR_OK) {
        *out = trimmed(buf_bytes(&content));
    }
    if (*out != NULL) {
        return ERR_OK;
    }
    return call_fail(c, 503,
                     "the gateway cannot read its service account's %s: make it "
                     "readable, or set %s",
                     file, field);
}

static enum err prepare(struct call *c, struct login *l)
{
    TRY(issuer_given_keys(c, l->config, "pem_keys", &l->given));
    if (is_offline(l)) {
        return ERR_OK;
    }
    json_auto_t *url = url_of(l->config, "/");
    if (!fetch_accepts_url(text_or_empty(url))) {
        return call_fail(c, 400,
                         "kubernetes_host must be the API server's https:// URL, unless only "
                         "pem_keys or jwks is given");
    }
    TRY(field_or_file(c, l->config, "kubernetes_ca_cert", "ca.crt", &l->ca));
    return field_or_file(c, l->config, "token_reviewer_jwt", "token", &l->reviewer);
}

enum err kubernetes_check_config(struct call *c, json_t *config)
{
    LOGIN_SCOPED l = { .config = json_incref(config) };
    const bool has_reviewer = is_set(config, "token_reviewer_jwt");
    if (flag_of(config, "token_reviewer_jwt_set") && !has_reviewer) {
        return call_fail(c, 400,
                         "a write replaces the configuration: give token_reviewer_jwt again, or "
                         "omit token_reviewer_jwt_set");
    }
    TRY(issuer_check_ca(c, config, "kubernetes_ca_cert"));
    TRY(prepare(c, &l));
    for (const unsigned char *at = (const unsigned char *)text_or_empty(l.reviewer); *at != '\0';
         at++) {
        if (*at <= ' ' || *at > '~') {
            return call_fail(c, 400,
                             "token_reviewer_jwt must be one line of ASCII, without spaces or a "
                             "byte order mark");
        }
    }
    if (is_offline(&l) && is_set(config, "kubernetes_host")) {
        call_warn(
            c,
            "kubernetes_host is never contacted without kubernetes_ca_cert or token_reviewer_jwt: "
            "a service account token is accepted until it expires, even if its pod is deleted");
    } else if (!is_offline(&l) && json_string_length(l.reviewer) == 0) {
        call_warn(c, "without token_reviewer_jwt, a deleted pod's token is accepted while the API "
                     "server is down, and a token for another audience is refused: " GIVE_REVIEWER);
    }
    if (!is_offline(&l) && json_string_length(l.ca) == 0) {
        call_remark(c, NO_CA);
    }
    return set_value(config, "token_reviewer_jwt_set", json_boolean(has_reviewer));
}

enum err kubernetes_check_role(struct call *c, json_t *role)
{
    if (json_array_size(json_object_get(role, "bound_service_account_names")) > 0 &&
        json_array_size(json_object_get(role, "bound_service_account_namespaces")) > 0) {
        return ERR_OK;
    }
    return call_fail(c, 400,
                     "a role needs bound_service_account_names and "
                     "bound_service_account_namespaces");
}

/* -- logging in ------------------------------------------------------------------------- */

static enum err refuse_claim(struct call *c, const char *claim)
{
    return call_fail(c, 400, "role %s does not accept the JWT's claim '%s'",
                     text_of(c->body, "role"), claim);
}

/* Checks the claims against the role, and returns the account as metadata. */
static enum err check_claims(struct call *c, const struct login *l, json_t **details)
{
    if (is_set(l->config, "issuer") && !flag_of(l->config, "disable_iss_validation") &&
        strcmp(text_of(l->config, "issuer"), text_of(l->claims, "iss")) != 0) {
        return call_fail(c, 400, "the JWT has another issuer (iss)");
    }
    const char *mismatch = claims_account_mismatch(l->role, l->claims);
    if (mismatch != NULL) {
        return refuse_claim(c, mismatch);
    }
    *details = claims_account(l->claims);
    return ERR_OK;
}

/* As in Vault, a review asks for the role's audience, or else for the token's own. */
static json_t *audiences_of(const struct login *l)
{
    json_t *value;
    if (is_set(l->role, "audience")) {
        value = json_object_get(l->role, "audience");
    } else {
        value = json_object_get(l->claims, "aud");
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (text_at(value, i)[0] == '\0') {
            return json_array();
        }
    }
    if (json_is_array(value)) {
        return json_incref(value);
    }
    return json_pack("[s*]", json_string_value(value));
}

static enum err refuse_token(struct call *c)
{
    return call_fail(c, 403, "permission denied: the Kubernetes API does not accept the token");
}

static enum err check_review(struct call *c,
                             const struct login *l,
                             const json_t *audiences,
                             const json_t *status)
{
    json_auto_t *claims = NULL;
    const char *why = "";
    bool addressed = json_array_size(audiences) == 0;
    for (size_t i = 0; i < json_array_size(audiences); i++) {
        addressed =
            addressed || list_has(json_object_get(status, "audiences"), text_at(audiences, i));
    }
    if (!flag_of(status, "authenticated") || is_set(status, "error") || !addressed ||
        strcmp(text_of(json_object_get(status, "user"), "username"), text_of(l->claims, "sub")) !=
            0) {
        return refuse_token(c);
    }
    /* Given keys must match too. The review has judged the dates, which a Secret's token lacks. */
    enum err e = ERR_OK;
    if (l->given.count != 0) {
        e = jwt_verify(&l->given, bytes_of_text(text_or_empty(l->token)), NULL, 0, &claims, &why);
    }
    if (e == ERR_OK || e == ERR_REFUSED) {
        return ERR_OK;
    }
    return call_fail(c, 400, "%s", why);
}

/* Unless the role names an audience, the token must be for the API server. Its audience is the
 * issuer by default, and the name of its service on EKS. */
static enum err check_with_keys(struct call *c, const struct login *l, const struct issuer *from)
{
    json_auto_t *claims = NULL;
    TRY(issuer_verify(c, from, &l->given, text_or_empty(l->token), &claims));
    if (is_set(l->role, "audience") || jwt_has_audience(claims, text_of(claims, "iss")) ||
        jwt_has_audience(claims, API_AUDIENCE) ||
        jwt_has_audience(claims, API_AUDIENCE ".cluster.local")) {
        return ERR_OK;
    }
    return refuse_claim(c, "aud");
}

/* A pod with a CA but no token has it from the Helm chart. The chart of 0.5.0 mounted neither, so
 * configurations from then rely on the system's CAs. */
static bool has_ca_of_chart(const struct call *c, const struct login *l)
{
    return !is_set(l->config, "kubernetes_ca_cert") &&
           c->api->gateway->config->transit.service_account[0] == '\0' &&
           access(POD_DIRECTORY "/token", F_OK) != 0 && errno == ENOENT;
}

static enum err authenticate(struct call *c, const struct login *l)
{
    const bool has_reviewer = json_string_length(l->reviewer) > 0;
    json_auto_t *keys_url = url_of(l->config, "/openid/v1/jwks");
    struct issuer from = { .url = text_or_empty(keys_url),
                           .ca_pem = text_or_empty(l->ca),
                           .bearer = text_or_empty(has_reviewer ? l->reviewer : l->token),
                           .with_system_cas = has_ca_of_chart(c, l),
                           .name = "" };
    if (is_offline(l)) {
        return check_with_keys(c, l, &from);
    }
    json_auto_t *url = url_of(l->config, "/apis/authentication.k8s.io/v1/tokenreviews");
    json_auto_t *audiences = audiences_of(l);
    json_auto_t *request =
        json_pack("{ss ss s{sO sO}}", "apiVersion", "authentication.k8s.io/v1", "kind",
                  "TokenReview", "spec", "token", l->token, "audiences", audiences);
    REQUIRE(request != NULL, ERR_NOMEM);
    struct fetch f = { .url = text_or_empty(url),
                       .ca_pem = from.ca_pem,
                       .bearer = from.bearer,
                       .body = request,
                       .with_system_cas = from.with_system_cas };
    json_auto_t *review = issuer_request(c, &f);
    if (review != NULL) {
        TRY(check_review(c, l, audiences, json_object_get(review, "status")));
        if (!has_reviewer && l->given.count == 0) {
            issuer_refresh(c, &from);
        }
        return ERR_OK;
    }
    from.down = f.status == 0;
    if (!has_reviewer && (from.down || f.status == 403 || f.status == 404 || f.status >= 500)) {
        return check_with_keys(c, l, &from);
    }
    if (f.status != 401 && f.status != 403) {
        return call_fail(
            c, 503, "the Kubernetes API did not review the token; the gateway's log has the cause");
    }
    if (has_reviewer) {
        return call_fail(c, 403,
                         "permission denied: the reviewer's token has expired, or lacks "
                         "the role system:auth-delegator");
    }
    return call_fail(c, 403,
                     "permission denied: the Kubernetes API does not accept the token; if it is "
                     "for another audience, " GIVE_REVIEWER);
}

enum err kubernetes_login(struct call *c)
{
    LOGIN_SCOPED l = { .token = trimmed(bytes_of_text(text_of(c->body, "jwt"))) };
    json_auto_t *details = NULL;
    TRY(issuer_config(c, DOCUMENT_KUBERNETES_CONFIG, &l.config));
    l.claims = jwt_peek(text_or_empty(l.token), JWT_CLAIMS);
    if (!json_is_object(l.claims)) {
        return call_fail(c, 400, "the JWT is malformed or too long");
    }
    TRY(issuer_role(c, text_of(c->body, "role"), &l.role));
    TRY(check_claims(c, &l, &details));
    TRY(prepare(c, &l));
    TRY(authenticate(c, &l));
    return token_grant(c, l.role, text_of(l.claims, "sub"), details);
}
