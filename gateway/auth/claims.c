/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a JWT or Kubernetes role accepts a JWT's claims. */
#include "gateway/auth/claims.h"

#include "base/parse.h"
#include "gateway/auth/auth.h"
#include "http/jwt.h"

#define ACCOUNT_PREFIX "system:serviceaccount:"

/* Follows one segment of a JSON pointer. */
static const json_t *child_of(const json_t *parent, const char *segment, size_t size)
{
    char *key = calloc(1, size + 1);
    if (key == NULL) {
        return NULL;
    }
    for (size_t from = 0, to = 0; from < size; from++, to++) {
        key[to] = segment[from];
        if (segment[from] == '~' && (segment[from + 1] == '0' || segment[from + 1] == '1')) {
            key[to] = segment[++from] == '0' ? '~' : '/';
        }
    }
    const json_t *child = json_object_get(parent, key);
    if (json_is_array(parent)) {
        child = json_array_get(parent, decimal_or(key, UINT32_MAX, UINT32_MAX));
    }
    free(key);
    return child;
}

const json_t *claims_at(const json_t *claims, const char *name)
{
    if (name[0] != '/') {
        return json_object_get(claims, name);
    }
    for (size_t size = 0; name[0] == '/'; name += size + 1) {
        size = strcspn(name + 1, "/");
        claims = child_of(claims, name + 1, size);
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

static bool names_groups(const json_t *claim)
{
    for (size_t i = 0; i < json_array_size(claim); i++) {
        if (json_string_value(json_array_get(claim, i)) == NULL) {
            return false;
        }
    }
    return json_is_array(claim) || json_is_string(claim);
}

const char *claims_mismatch(const json_t *role, const json_t *claims)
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
        if (!claim_matches(json_object_iter_value(at), claims_at(claims, json_object_iter_key(at)),
                           glob)) {
            return json_object_iter_key(at);
        }
    }
    const char *groups = text_of(role, "groups_claim");
    if (groups[0] != '\0' && !names_groups(claims_at(claims, groups))) {
        return groups;
    }
    if (subject[0] == '\0' || strcmp(subject, text_of(claims, "sub")) == 0) {
        return NULL;
    }
    return "sub";
}

json_t *claims_map(const json_t *role, const json_t *claims)
{
    json_t *mappings = json_object_get(role, "claim_mappings"), *mapped = json_object();
    for (void *at = json_object_iter(mappings); at != NULL;
         at = json_object_iter_next(mappings, at)) {
        const char *name = json_string_value(json_object_iter_value(at));
        const char *value = json_string_value(claims_at(claims, json_object_iter_key(at)));
        if (name != NULL && value != NULL) {
            (void)json_object_set_new(mapped, name, json_string(value));
        }
    }
    return mapped;
}

/* -- Kubernetes service accounts -------------------------------------------------------- */

static bool split_subject(const json_t *claims, struct bytes *space, const char **name)
{
    const char *subject = text_of(claims, "sub");
    if (!bytes_start_with(bytes_of_text(subject), ACCOUNT_PREFIX)) {
        return false;
    }
    subject += strlen(ACCOUNT_PREFIX);
    const char *colon = strchr(subject, ':');
    if (colon == NULL) {
        return false;
    }
    *space = bytes_of(subject, (size_t)(colon - subject));
    *name = colon + 1;
    return true;
}

const char *claims_account_mismatch(const json_t *role, const json_t *claims)
{
    struct bytes space = { 0 };
    const char *name = "";
    if (is_set(role, "audience") && !jwt_has_audience(claims, text_of(role, "audience"))) {
        return "aud";
    }
    if (!split_subject(claims, &space, &name) ||
        !any_glob_matches(json_object_get(role, "bound_service_account_namespaces"), space) ||
        !any_glob_matches(json_object_get(role, "bound_service_account_names"),
                          bytes_of_text(name))) {
        return "sub";
    }
    return NULL;
}

json_t *claims_account(const json_t *claims)
{
    struct bytes space = { 0 };
    const char *name = "";
    if (!split_subject(claims, &space, &name)) {
        return NULL;
    }
    const json_t *account = claims_at(claims, "/kubernetes.io/serviceaccount");
    const char *uid = text_of(account, "uid");
    if (account == NULL) { /* a token from a Secret */
        uid = text_of(claims, "kubernetes.io/serviceaccount/service-account.uid");
    }
    return json_pack("{ss% ss ss ss}", "service_account_namespace", (const char *)space.data,
                     space.size, "service_account_name", name, "service_account_uid", uid,
                     "service_account_secret_name",
                     text_of(claims, "kubernetes.io/serviceaccount/secret.name"));
}
