/* SPDX-License-Identifier: Apache-2.0 */
/* Copies documents through the API's own handlers, and chooses the policies to copy. */
#include "base/shell_word.h"
#include "client/named/transit_name.h"
#include "gateway/copy/internal.h"

#define POLICIES "sys/policies/acl"

static enum err read_local(struct copy *x, const char *path, const json_t *body, json_t **out)
{
    char below[COPY_PATH];
    json_auto_t *id = NULL;
    TRY(local_call(x, (struct local_request){ .path = path }, out));
    if (*out == NULL || !is_set(body, "role_id")) {
        return ERR_OK;
    }
    TRY(local_call(x, (struct local_request){ .path = copy_path(below, "%s/role-id", path) }, &id));
    return set_value(*out, "role_id", json_string(text_of(id, "role_id")));
}

enum err copy_document(struct copy *x, const char *path, const char *stand_in, json_t *body)
{
    json_auto_t *local = NULL;
    json_auto_t *wanted = NULL;
    enum copy_result result = COPY_NEW;
    const struct local_request trial = { stand_in != NULL ? stand_in : path, body, true, NULL };
    TRY(read_local(x, path, body, &local));
    TRY(local_call(x, trial, &wanted));
    if (is_set(body, "role_id")) {
        TRY(set_value(wanted, "role_id", json_string(text_of(body, "role_id"))));
    }
    TRY(journal_decide(x, path, local, wanted, &result));
    for (size_t i = 0; result != COPY_SAME && i < json_array_size(x->warnings); i++) {
        copy_print("note", path, "%s", text_at(x->warnings, i));
    }
    if (result != COPY_SAME && !x->options->dry_run) {
        TRY(local_call(x, (struct local_request){ .path = path, .body = body }, NULL));
    }
    json_t *stored = result == COPY_SAME ? local : wanted;
    TRY(journal_write(x, path, stored));
    copy_count(x, result, path, "");
    return ERR_OK;
}

static enum err write_policy(struct copy *x,
                             const char *name,
                             const char *path,
                             const json_t *policy)
{
    const char *text = text_of(policy, "policy");
    const struct gateway_config *config = x->api.gateway->config;
    json_auto_t *body = json_pack("{ss}", "policy", text);
    if (!named_is_transit_name(name)) {
        return COPY_REFUSE(x, "a name may have only letters, digits, '_', '.' and '-' here");
    }
    if (is_set(policy, "expiration") && strncmp(text_of(policy, "expiration"), "0001", 4) != 0) {
        return COPY_REFUSE(x, "it expires in Vault, and policies do not expire here");
    }
    for (size_t i = 0; i < config->transit_mounts; i++) {
        const char *other = config->mounts[i].name;
        if (strcmp(other, x->options->mount) != 0 && copy_policy_concerns(text, other)) {
            copy_print("note", path, "its rules may also apply to the gateway's mount %s", other);
        }
    }
    return copy_document(x, path, NULL, body);
}

static enum err try_policy(struct copy *x, const char *name, json_t *policy)
{
    char path[COPY_PATH];
    if (json_object_get(policy, "usable") != NULL) {
        return ERR_OK;
    }
    (void)copy_path(path, POLICIES "/%s", name);
    const bool usable = copy_check(x, path, write_policy(x, name, path, policy));
    return set_value(policy, "usable", json_boolean(usable));
}

static enum err read_policy(struct copy *x, const char *name, const char *path)
{
    json_auto_t *policy = NULL;
    bool copied = false;
    /* Until it is read, any role with this policy fails. */
    TRY(set_value(x->policies, name, json_pack("{sb sb}", "relevant", 1, "usable", 0)));
    if (copy_skips(x, path)) { /* the operator vouches for a policy of this name here */
        TRY(read_local(x, path, NULL, &policy));
        return set_value(json_object_get(x->policies, name), "usable",
                         json_boolean(policy != NULL));
    }
    TRY(vault_call(x, path, NULL, &policy));
    TRY(journal_has(x, path, &copied));
    const bool relevant = copy_policy_concerns(text_of(policy, "policy"), x->options->mount);
    TRY(set_value(policy, "relevant", json_boolean(relevant)));
    TRY(set_value(x->policies, name, json_incref(policy)));
    if (!relevant && !copied) {
        return ERR_OK;
    }
    return try_policy(x, name, policy);
}

enum err copy_policies(struct copy *x)
{
    char path[COPY_PATH];
    json_auto_t *names = NULL;
    TRY(vault_list(x, POLICIES, &names));
    for (size_t i = 0; i < json_array_size(names) && !copy_has_stopped(x); i++) {
        const char *name = text_at(names, i);
        (void)copy_path(path, POLICIES "/%s", name);
        if (strcmp(name, "root") != 0) {
            (void)copy_check(x, path, read_policy(x, name, path));
        }
    }
    return ERR_OK;
}

enum err copy_require_policy(struct copy *x, const char *name)
{
    char path[COPY_PATH];
    json_auto_t *local = NULL;
    json_t *policy = json_object_get(x->policies, name);
    if (policy == NULL) {
        TRY(read_local(x, copy_path(path, POLICIES "/%s", name), NULL, &local));
        if (local != NULL) {
            return COPY_REFUSE(x, "its policy %s exists only here, and would add rights", name);
        }
        return ERR_OK;
    }
    TRY(try_policy(x, name, policy));
    if (!flag_of(policy, "usable")) {
        return COPY_REFUSE(x,
                           "its policy %s was not copied; to use one that you write here, add "
                           "--skip " POLICIES "/%s",
                           name, SHELL_WORD(name, "NAME"));
    }
    return ERR_OK;
}

static enum err check_remains(struct copy *x, const char *path)
{
    json_auto_t *local = NULL;
    TRY(read_local(x, path, NULL, &local));
    if (local == NULL) {
        return ERR_OK;
    }
    const enum err e = vault_call(x, path, NULL, NULL);
    if (e == ERR_OK || copy_skips(x, path)) {
        return ERR_OK;
    }
    if (e == ERR_NOTFOUND) {
        return COPY_REFUSE(x, "it was deleted in Vault, but still applies here; delete it, or keep "
                              "it with --skip");
    }
    return e;
}

enum err copy_find_deleted(struct copy *x)
{
    json_auto_t *paths = json_array();
    TRY(journal_paths(x, paths));
    for (size_t i = 0; i < json_array_size(paths) && !copy_has_stopped(x); i++) {
        const char *path = text_at(paths, i);
        if (gateway_is_within(path, "auth") || gateway_is_within(path, POLICIES)) {
            (void)copy_check(x, path, check_remains(x, path));
        }
    }
    return ERR_OK;
}
