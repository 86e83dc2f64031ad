/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the roles that have one of the mount's policies, and their login methods. A role is
 * written only after everything that restricts it. */
#include <ctype.h>

#include "base/shell_word.h"
#include "client/named/transit_name.h"
#include "gateway/auth/lifetime.h"
#include "gateway/copy/internal.h"

#define REVIEWER "token_reviewer_jwt_set"

struct method {
    const char *path, *type;
    json_t *tuning; /* Vault's effective values */
    bool tried, usable;
    bool absent; /* a dry run has not enabled it */
};

static bool has_type(const struct method *m, const char *type)
{
    return strcmp(m->type, type) == 0;
}

static enum err write_below(struct copy *x, const struct method *m, const char *path, json_t *body)
{
    char stand_in[COPY_PATH];
    (void)copy_path(stand_in, "auth/%s%s", m->type, path + strlen("auth/") + strlen(m->path));
    for (size_t i = 0; i < x->options->fields.count; i++) {
        const char *field = x->options->fields.patterns[i];
        if (json_object_del(body, field) == 0) {
            copy_print("note", path, "its field '%s' is left out", field);
        }
    }
    const enum err e = copy_document(x, path, m->absent ? stand_in : NULL, body);
    if (e == ERR_REFUSED && bytes_start_with(bytes_of_text(x->why), "the field '")) {
        return COPY_REFUSE(x, "%s; unless logins depend on it, leave it out with --ignore-field",
                           x->why);
    }
    return e;
}

/* Fails if Vault uses a feature that the gateway lacks. */
static bool is_unused(struct copy *x, const char *path, const char *feature)
{
    json_auto_t *names = NULL;
    if (copy_skips(x, path)) {
        return true;
    }
    enum err e = vault_list(x, path, &names);
    if (json_array_size(names) > 0) {
        e = COPY_REFUSE(x, "the gateway has no %s, such as '%s'; to do without, add --skip %s",
                        feature, text_at(names, 0), SHELL_WORD(path, "PATH"));
    }
    return copy_check(x, path, e);
}

/* -- methods -- */

static enum err enable(struct copy *x, struct method *m, const char *path, json_t **own)
{
    json_auto_t *body = json_pack("{ss}", "type", m->type);
    const enum err e = method_get(x->api.store, m->path, RINGKEEP_LINEARIZABLE, own);
    if (e == ERR_OK && !has_type(m, text_of(*own, "type"))) {
        return COPY_REFUSE(x, "a method of type %s has this path here", text_of(*own, "type"));
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    m->absent = x->options->dry_run;
    TRY(local_call(x, (struct local_request){ path, body, m->absent, NULL }, NULL));
    copy_count(x, COPY_NEW, path, m->type);
    return ERR_OK;
}

/* Roles store their default lease themselves, so that the method's other roles keep theirs. */
static json_t *leases_of(const struct method *m, const json_t *tuning)
{
    const uint64_t max = number_of(tuning, "max_lease_ttl"),
                   usual = number_of(tuning, "default_lease_ttl");
    json_t *leases = json_pack("{sI}", "max_lease_ttl",
                               (json_int_t)(max == LIMIT_GATEWAY_TOKEN_MAX_S ? 0 : max));
    if (has_type(m, "token")) {
        const uint64_t lease = lifetime_shorter(usual, max);
        (void)json_object_set_new(
            leases, "default_lease_ttl",
            json_integer((json_int_t)(lease == LIMIT_GATEWAY_TOKEN_MAX_S ? 0 : lease)));
    }
    return leases;
}

static enum err tune(struct copy *x, struct method *m, const char *path, const json_t *own)
{
    enum copy_result result = COPY_NEW;
    TRY(vault_call(x, path, NULL, &m->tuning));
    json_auto_t *wanted = leases_of(m, m->tuning);
    json_auto_t *local = leases_of(m, json_object_get(own, "config"));
    json_t *tuned = copy_first_difference(local, NULL) != NULL ? local : NULL;
    if (strstr(text_of(m->tuning, "token_type"), "batch") != NULL) {
        copy_print("note", path, "token_type is not copied, so each role's own applies");
    }
    if ((tuned == NULL && copy_first_difference(wanted, NULL) == NULL) || copy_skips(x, path)) {
        return ERR_OK;
    }
    TRY(journal_decide(x, path, tuned, wanted, &result));
    if (result != COPY_SAME && !m->absent) {
        TRY(local_call(x, (struct local_request){ path, wanted, x->options->dry_run, NULL }, NULL));
    }
    TRY(journal_write(x, path, wanted));
    copy_count(x, result, path, "");
    return ERR_OK;
}

static enum err configure(struct copy *x, const struct method *m, const char *path)
{
    static const char *const unused[] = { "status", "oidc_client_id", "oidc_response_mode",
                                          "oidc_response_types" };
    json_auto_t *config = NULL;
    json_auto_t *local = NULL;
    if (!(has_type(m, "jwt") || has_type(m, "kubernetes")) || copy_skips(x, path)) {
        return ERR_OK;
    }
    TRY(vault_call(x, path, NULL, &config));
    for (size_t i = 0; i < sizeof unused / sizeof unused[0]; i++) {
        (void)json_object_del(config, unused[i]); /* a state, and settings for browsers */
    }
    if (has_type(m, "kubernetes") && json_object_get(config, REVIEWER) == NULL) {
        copy_print("note", path, "Vault does not reveal whether it has a token_reviewer_jwt");
    }
    if (!flag_of(config, REVIEWER)) {
        return write_below(x, m, path, config);
    }
    TRY(local_call(x, (struct local_request){ .path = path }, &local));
    if (copy_first_difference(config, local) != NULL) {
        return COPY_REFUSE(x,
                           "Vault does not reveal token_reviewer_jwt; write this configuration "
                           "here yourself, and add --skip %s",
                           SHELL_WORD(path, "PATH"));
    }
    copy_count(x, COPY_SAME, path, "");
    return ERR_OK;
}

static bool prepare_method(struct copy *x, struct method *m)
{
    char path[COPY_PATH];
    json_auto_t *own = NULL;
    if (!copy_check(x, path, enable(x, m, copy_path(path, "sys/auth/%s", m->path), &own)) ||
        !copy_check(x, path,
                    tune(x, m, copy_path(path, "sys/mounts/auth/%s/tune", m->path), own))) {
        return false;
    }
    if (has_type(m, "cert")) {
        return is_unused(x, copy_path(path, "auth/%s/crls", m->path), "revocation lists");
    }
    return copy_check(x, path, configure(x, m, copy_path(path, "auth/%s/config", m->path)));
}

/* -- roles -- */

/* Vault keeps the spelling that a role was given, and ignores its case at a login. */
static enum err policies_of(const json_t *role, json_t *out)
{
    const json_t *names = json_object_get(role, "token_policies");
    for (size_t i = 0; i < json_array_size(names); i++) {
        char name[COPY_PATH];
        (void)copy_path(name, "%s", text_at(names, i));
        for (char *at = name; *at != '\0'; at++) {
            *at = (char)tolower((unsigned char)*at);
        }
        REQUIRE(json_array_append_new(out, trimmed(bytes_of_text(name))) == 0, ERR_NOMEM);
    }
    return ERR_OK;
}

static enum err complete_role(struct copy *x,
                              const struct method *m,
                              const char *path,
                              json_t *role)
{
    char below[COPY_PATH];
    json_auto_t *id = NULL;
    if (number_of(role, "token_ttl") == 0) {
        TRY(set_number(role, "token_ttl",
                       lifetime_shorter(number_of(m->tuning, "default_lease_ttl"),
                                        number_of(role, "token_max_ttl"))));
    }
    if (!has_type(m, "approle")) {
        return ERR_OK;
    }
    TRY(vault_call(x, copy_path(below, "%s/role-id", path), NULL, &id));
    return set_value(role, "role_id", json_string(text_of(id, "role_id")));
}

static enum err copy_role(struct copy *x, struct method *m, const char *name, const char *path)
{
    json_auto_t *role = NULL;
    json_auto_t *policies = json_array();
    bool copied = false;
    TRY(vault_call(x, path, NULL, &role));
    TRY(journal_has(x, path, &copied));
    TRY(policies_of(role, policies));
    TRY(set_value(role, "token_policies", json_copy(policies)));
    (void)json_object_del(role, "policies");
    if (!flag_of(role, "token_no_default_policy")) {
        REQUIRE(json_array_append_new(policies, json_string("default")) == 0, ERR_NOMEM);
    }
    bool relevant = copied || copy_matches(&x->options->roles, path) ||
                    flag_of(role, "token_policies_template_claims");
    for (size_t i = 0; i < json_array_size(policies); i++) {
        relevant =
            relevant || flag_of(json_object_get(x->policies, text_at(policies, i)), "relevant");
    }
    if (!relevant) {
        copy_count(x, COPY_SKIPPED, path,
                   "none of its own policies concerns the mount; --with-role copies it anyway");
        return ERR_OK;
    }
    if (!named_is_transit_name(name)) {
        return COPY_REFUSE(x, "a name may have only letters, digits, '_', '.' and '-' here");
    }
    if (!m->tried) {
        m->tried = true;
        m->usable = prepare_method(x, m);
    }
    for (size_t i = 0; i < json_array_size(policies); i++) {
        TRY(copy_require_policy(x, text_at(policies, i)));
    }
    if (!m->usable) {
        return COPY_REFUSE(x, "its login method was not copied");
    }
    TRY(complete_role(x, m, path, role));
    if (!copied && flag_of(role, "bind_secret_id")) {
        copy_print("note", path,
                   "Vault does not reveal secret ids; issue new ones, or register "
                   "the old ones at custom-secret-id");
    }
    return write_below(x, m, path, role);
}

static enum err copy_method(struct copy *x, struct method *m)
{
    char list[COPY_PATH], path[COPY_PATH];
    json_auto_t *names = NULL;
    if (has_type(m, "oidc")) {
        m->type = "jwt";
    } else if (has_type(m, "ns_token")) {
        m->type = "token";
    }
    if (!method_is_type(m->type)) {
        return COPY_REFUSE(x, "the gateway has no %s logins; to do without, add --skip auth/%s",
                           m->type, SHELL_WORD(m->path, "PATH"));
    }
    if (has_type(m, "token")) {
        (void)is_unused(x, "auth/token/roles", "token roles");
        (void)prepare_method(x, m);
        return ERR_OK;
    }
    (void)copy_path(list, "auth/%s/%s", m->path, has_type(m, "cert") ? "certs" : "role");
    TRY(vault_list(x, list, &names));
    for (size_t i = 0; i < json_array_size(names) && !copy_has_stopped(x); i++) {
        if (!copy_skips(x, copy_path(path, "%s/%s", list, text_at(names, i)))) {
            (void)copy_check(x, path, copy_role(x, m, text_at(names, i), path));
        }
    }
    return ERR_OK;
}

enum err copy_logins(struct copy *x)
{
    char path[COPY_PATH];
    json_auto_t *all = NULL;
    if (!is_unused(x, "identity/mfa/login-enforcement", "rules for second factors")) {
        return COPY_REFUSE(x, "no role was copied, because logins may require a second factor");
    }
    TRY(vault_call(x, "sys/auth", NULL, &all));
    for (void *at = json_object_iter(all); at != NULL && !copy_has_stopped(x);
         at = json_object_iter_next(all, at)) {
        const char *name = json_object_iter_key(at); /* ends in a slash */
        (void)copy_path(path, "auth/%.*s", (int)strlen(name) - 1, name);
        struct method m = { .path = path + strlen("auth/"),
                            .type = text_of(json_object_iter_value(at), "type") };
        if (!copy_skips(x, path)) {
            (void)copy_check(x, path, copy_method(x, &m));
        }
        json_decref(m.tuning);
    }
    copy_print("note", "auth",
               "tokens, and policies given through entities or groups, do not move");
    return ERR_OK;
}
