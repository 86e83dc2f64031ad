/* SPDX-License-Identifier: Apache-2.0 */
/* The role is written first and deleted last, so that an interrupted command can be repeated. */
#include "gateway/setup/application.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "client/transit/app_row.h"
#include "client/named/scan.h"
#include "client/named/transit_name.h"
#include "gateway/api/app_request.h"
#include "gateway/auth/tidy.h"
#include "gateway/setup/trust.h"
#include "gateway/transit/transit.h"
#include "proto/key/pkcs11_numbers.h"

struct application {
    const struct app_request *q;
    struct gateway *g;
    struct gateway_mount *store;
    const json_t *request;
    json_t *reply, *rows, *files;
    json_t *role; /* NULL if there is none */
    const char *name;
    char policy[RECORD_NAME], owner[RECORD_NAME]; /* the owner is that of the role's tokens */
};

#define refuse(a, ...) app_request_refuse((a)->q, __VA_ARGS__)

static bool step(struct application *a, const char *command, const char *subject)
{
    return app_request_step(a->q, command, subject);
}

/* Leaves *out NULL if there is no such record. */
static enum err find(const struct application *a, const char *space, const char *name, json_t **out)
{
    const enum err e = store_read(a->store, &(struct ringkeep_record){ space, name, 0 },
                                  RINGKEEP_LINEARIZABLE, out);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static const char *setting_of(const json_t *role, const char *name)
{
    return text_of(json_object_get(role, "application"), name);
}

static enum err describe(struct application *a)
{
    char url[GATEWAY_URL];
    json_auto_t *fields =
        json_pack("{ss ss ss ss ss ss}", "name", a->name, "address", gateway_url(a->g->config, url),
                  "mount", setting_of(a->role, "mount"), "key", setting_of(a->role, "key"),
                  "policy", a->policy, "role", a->name);
    REQUIRE(json_object_update(a->reply, fields) == 0, ERR_NOMEM);
    return ERR_OK;
}

struct wanted {
    const char *owner, *policy;
};

static bool is_wanted(const void *arg, const json_t *token)
{
    const struct wanted *w = arg;
    return strcmp(text_of(token, "owner"), w->owner) == 0 && !credential_has_expired(token) &&
           (w->policy == NULL || list_has(json_object_get(token, "policies"), w->policy));
}

/* Collects the accessors of the role's tokens; with `policy`, only of those that have it. */
static enum err find_tokens(const struct application *a, const char *policy, json_t *out)
{
    return credential_find(a->store, SPACE_TOKEN, a->owner, is_wanted,
                           &(struct wanted){ a->owner, policy }, out);
}

/* A role is written first. If it is still absent, what was read until now is not the work of a
 * concurrent command for the same name. ERR_CONFLICT starts this one again. */
static enum err check_still_new(const struct application *a)
{
    json_auto_t *role = NULL;
    TRY(find(a, document_space(DOCUMENT_APPROLE), a->name, &role));
    REQUIRE(role == NULL, ERR_CONFLICT);
    return ERR_OK;
}

static enum err revoke_tokens(struct application *a, const char *policy)
{
    json_auto_t *tokens = json_array();
    TRY(find_tokens(a, policy, tokens));
    if (a->role == NULL) {
        TRY(check_still_new(a));
    }
    for (size_t i = 0; i < json_array_size(tokens); i++) {
        const char *accessor = text_at(tokens, i);
        if (step(a, "token revoke", accessor)) {
            TRY(store_delete(a->store, SPACE_TOKEN, accessor));
        }
    }
    return ERR_OK;
}

/* -- add: the checks -- */

static struct gateway_mount *choose_mount(const struct application *a)
{
    const char *keyring = text_of(a->request, "keyring");
    struct gateway_mount *m = gateway_mount_find(
        a->g, a->role != NULL ? setting_of(a->role, "mount") : GATEWAY_USUAL_MOUNT);
    if (m != NULL && (keyring[0] == '\0' || strcmp(m->config->keyring, keyring) == 0)) {
        return m;
    }
    for (size_t i = 0; i < a->g->config->transit_mounts; i++) {
        m = &a->g->mounts[i];
        if (keyring[0] == '\0' ? a->g->config->transit_mounts == 1
                               : strcmp(m->config->keyring, keyring) == 0) {
            return m;
        }
    }
    return NULL;
}

/* A file is never replaced: it may be another application's, or have been revoked on purpose. */
static enum err check_credential(struct application *a,
                                 const char *file,
                                 const char *space,
                                 const char *owner)
{
    json_auto_t *record = NULL;
    const char *text = text_of(a->files, file);
    uint8_t hash[DIGEST_SIZE];
    char accessor[ACCESSOR_TEXT];
    if (text[0] == '\0') {
        return ERR_OK;
    }
    credential_hash(text, hash, accessor);
    TRY(find(a, space, accessor, &record));
    if (credential_matches(record, text) && !credential_has_expired(record) &&
        strcmp(text_of(record, "owner"), owner) == 0) {
        return ERR_OK;
    }
    return refuse(a, ERR_USAGE,
                  "the directory's file '%s' is no longer valid; to get a new one, delete it "
                  "and repeat the command",
                  file);
}

static enum err check_files(struct application *a)
{
    if (is_set(a->files, "role-id") &&
        strcmp(text_of(a->files, "role-id"), text_of(a->role, "role_id")) != 0) {
        return refuse(
            a, ERR_USAGE,
            "the directory belongs to another or a removed application; give a new one with --out");
    }
    TRY(check_credential(a, "secret-id", SPACE_SECRET_ID, text_of(a->role, "instance")));
    return check_credential(a, "token", SPACE_TOKEN, a->owner);
}

static enum err check_key(struct application *a, const struct ringkeep_named *key)
{
    if (a->role == NULL && !is_set(a->request, "key")) {
        return refuse(a, ERR_USAGE,
                      "the key %s exists; to let the application use it, add --key %s", key->name,
                      SHELL_WORD(key->name, "KEY"));
    }
    if (is_set(a->request, "type") && strcasecmp(key->type, text_of(a->request, "type")) != 0) {
        return refuse(a, ERR_USAGE,
                      "the key %s has the type %s; omit --type, or give another --key", key->name,
                      key->type);
    }
    if (flag_of(a->request, "derived") && !key->derived) {
        return refuse(a, ERR_USAGE,
                      "the key %s is not derived, and cannot become so; omit --derived, or give "
                      "another --key",
                      key->name);
    }
    return ERR_OK;
}

static enum err read_ca(struct application *a)
{
    BUF_SCOPED text = { 0 };
    char path[PATH_MAX];
    const enum err e =
        setup_read_trusted(gateway_beside(a->g->config_path, GATEWAY_CA_FILE, path), &text);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    REQUIRE(e != ERR_IO, e);
    if (e != ERR_OK ||
        set_value(a->files, GATEWAY_CA_FILE, json_string((const char *)text.data)) != ERR_OK) {
        return refuse(a, ERR_CONFIG,
                      "applications get a copy of %s, so it must hold only PEM certificates", path);
    }
    return ERR_OK;
}

/* -- add: the changes -- */

static enum err create_role(struct application *a, const char *mount, const char *key)
{
    struct ringkeep_record r = { document_space(DOCUMENT_APPROLE), a->name, 0 };
    TRY(revoke_tokens(a, a->policy)); /* those of an earlier role would regain their rights */
    a->role = json_pack("{ss s[s] sb s{ss ss}}", "name", a->name, "token_policies", a->policy,
                        "token_no_default_policy", 1, "application", "mount", mount, "key", key);
    TRY(approle_check(NULL, a->role));
    if (!step(a, "role create", a->name)) {
        return ERR_OK;
    }
    return store_write(a->store, &r, a->role);
}

static enum err create_key(struct application *a,
                           struct gateway_mount *m,
                           struct ringkeep_named **out)
{
    const char *name = setting_of(a->role, "key");
    const struct ringkeep_named_params params = {
        .type = json_string_value(json_object_get(a->request, "type")),
        .key_size = (unsigned)number_of(a->request, "key_size"),
        .derived = flag_of(a->request, "derived")
    };
    enum err e = ERR_OK;
    if (step(a, "key create", name)) {
        e = (enum err)ringkeep_named_create(m->client, m->keyring_id, name, &params, out);
    }
    /* A concurrent command has created it, for this application or for another that shares it. */
    if (e == ERR_EXISTS &&
        ringkeep_named_get(m->client, m->keyring_id, name, RINGKEEP_LINEARIZABLE, out) == 0) {
        (void)json_array_remove(a->rows, json_array_size(a->rows) - 1);
        return check_key(a, *out);
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    const char *more = ringkeep_last_text();
    return refuse(a, e, "cannot create the key %s: %s%s%s", name, err_text(e),
                  more[0] != '\0' ? ": " : "", more);
}

static const char *use_of(const struct ringkeep_named *key)
{
    if (key->encrypts) {
        return "encrypt";
    }
    if (key->signs && strcmp(key->type, "hmac") != 0) {
        return "sign";
    }
    return "hmac";
}

/* Allows using the key, but not creating, rotating, configuring or deleting it. */
static enum err create_policy(struct application *a, const struct ringkeep_named *key)
{
    const bool macs = strcmp(use_of(key), "hmac") == 0;
    const bool signs = key->signs && (key->key_type == CKK_RSA || strcmp(use_of(key), "sign") == 0);
    const struct {
        bool applies;
        const char *route, *hash, *capability;
    } rules[] = {
        { true, "keys", "", "read" },
        { key->encrypts, "encrypt", "", "update" },
        { key->encrypts, "decrypt", "", "update" },
        { key->encrypts, "rewrap", "", "update" },
        { key->encrypts, "datakey/+", "", "update" },
        { signs, "sign", "", "update" },
        { signs, "sign", "/+", "update" },
        { macs, "hmac", "", "update" },
        { macs, "hmac", "/+", "update" },
        { signs || macs, "verify", "", "update" },
        { signs || macs, "verify", "/+", "update" },
    };
    struct writer w = { 0 };
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (rules[i].applies) {
            writer_format(&w, "path \"%s/%s/%s%s\" { capabilities = [\"%s\"] }\n",
                          setting_of(a->role, "mount"), rules[i].route, key->name, rules[i].hash,
                          rules[i].capability);
        }
    }
    json_auto_t *policy = NULL;
    if (!w.failed) {
        policy = json_pack("{ss ss%}", "name", a->policy, "policy", (const char *)w.text.data,
                           w.text.size);
    }
    buf_drop(&w.text);
    return store_write(a->store, &(struct ringkeep_record){ SPACE_POLICY, a->policy, 0 }, policy);
}

/* Issues a credential that does not expire, unless the application has the file. */
static enum err issue(struct application *a, const char *file, const char *space, json_t *record)
{
    CREDENTIAL_SCOPED credential = { 0 };
    if (is_set(a->files, file) || !step(a, "credential issue", file)) {
        return ERR_OK;
    }
    TRY(set_number(record, "created", clock_wall_s(clock_system())));
    TRY(credential_issue(a->store, space, record, &credential));
    return set_value(a->files, file, json_string(credential.text));
}

static enum err issue_credentials(struct application *a)
{
    json_auto_t *secret =
        json_pack("{ss ss}", "role", a->name, "owner", text_of(a->role, "instance"));
    json_auto_t *token = json_pack("{ss ss s[s]}", "display_name", a->policy, "owner", a->owner,
                                   "policies", a->policy);
    TRY(set_value(a->files, "role-id", json_string(text_of(a->role, "role_id"))));
    TRY(issue(a, "secret-id", SPACE_SECRET_ID, secret));
    TRY(issue(a, "token", SPACE_TOKEN, token));
    return set_value(a->reply, "files", json_incref(a->files));
}

static enum err complete(struct application *a, struct gateway_mount *m, const char *name)
{
    NAMED_SCOPED *key = NULL;
    json_auto_t *policy = NULL;
    const bool is_new = a->role == NULL;
    TRY(find(a, SPACE_POLICY, a->policy, &policy));
    enum err e =
        (enum err)ringkeep_named_get(m->client, m->keyring_id, name, RINGKEEP_LINEARIZABLE, &key);
    if (is_new) {
        TRY(check_still_new(a));
    }
    if (is_new && policy != NULL) {
        return refuse(a, ERR_USAGE, "the policy %s exists; choose another name", a->policy);
    }
    if (e == ERR_OK) {
        TRY(check_key(a, key));
    } else if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (key == NULL && policy != NULL) { /* a new key would hide the loss */
        return refuse(a, ERR_NOTFOUND,
                      "the key %s was deleted; restore it, or remove the application first", name);
    }
    if (is_new) {
        TRY(create_role(a, m->config->name, name));
    }
    if (key == NULL) {
        e = create_key(a, m, &key);
    } else {
        e = ERR_OK;
    }
    if (e != ERR_OK && is_new && call_status_of(e) != 503) { /* the key was refused for certain */
        TRY(store_delete(a->store, document_space(DOCUMENT_APPROLE), a->name));
    }
    TRY(e);
    if (policy == NULL && step(a, "policy create", a->policy) && key != NULL) {
        TRY(create_policy(a, key));
    }
    if (key != NULL) {
        TRY(set_value(a->reply, "operation", json_string(use_of(key))));
        TRY(set_value(a->reply, "derived", json_boolean(key->derived)));
    }
    return issue_credentials(a);
}

static enum err add(struct application *a)
{
    const char *mount = setting_of(a->role, "mount"), *had = setting_of(a->role, "key");
    const char *key;
    if (is_set(a->request, "key")) {
        key = text_of(a->request, "key");
    } else if (a->role != NULL) {
        key = had;
    } else {
        key = a->name;
    }
    struct gateway_mount *m = choose_mount(a);
    if (m == NULL) {
        return refuse(a, ERR_USAGE, "give --keyring with a keyring that %s mounts",
                      a->g->config_path);
    }
    if (!named_is_transit_name(key)) {
        return refuse(a, ERR_USAGE,
                      "a key's name has letters, digits and '_', with '.' and '-' between them");
    }
    if (a->role != NULL && (strcmp(mount, m->config->name) != 0 || strcmp(had, key) != 0)) {
        return refuse(a, ERR_EXISTS,
                      "the application %s uses the key %s of the mount %s; choose another name, or "
                      "remove it first",
                      a->name, had, mount);
    }
    TRY(check_files(a));
    TRY(read_ca(a));
    setup_trust_warn(a->g->config_path, a->g->config);
    TRY(gateway_mount_check(m));
    TRY(complete(a, m, key));
    return describe(a);
}

/* -- the other commands -- */

static enum err list(struct application *a)
{
    return transit_rows_read(&(struct record_store){ a->store->client, a->store->keyring_id },
                             a->rows);
}

static enum err show(struct application *a)
{
    json_auto_t *policy = NULL;
    json_auto_t *tokens = json_array();
    TRY(describe(a));
    TRY(find(a, SPACE_POLICY, a->policy, &policy));
    TRY(find_tokens(a, NULL, tokens));
    TRY(set_number(a->reply, "tokens", json_array_size(tokens)));
    return set_value(a->reply, "rules", json_string(text_of(policy, "policy")));
}

/* Secret ids end with their role. */
static enum err remove_all(struct application *a)
{
    TRY(describe(a));
    if (step(a, "policy delete", a->policy)) {
        TRY(store_delete(a->store, SPACE_POLICY, a->policy));
    }
    TRY(revoke_tokens(a, NULL));
    if (!step(a, "role delete", a->name)) {
        return ERR_OK;
    }
    TRY(store_delete(a->store, document_space(DOCUMENT_APPROLE), a->name));
    return revoke_tokens(a, NULL); /* of logins in the meantime */
}

static enum err run(struct application *a, const char *command)
{
    if (a->g->config->transit.listen[0] == '\0') {
        return refuse(a, ERR_CONFIG, "%s has no section [transit]; add one", a->g->config_path);
    }
    TRY(gateway_mount_check(a->store));
    if (strcmp(command, "list") == 0) {
        return list(a);
    }
    TRY(app_request_check_name(a->q));
    (void)snprintf(a->policy, sizeof a->policy, "app-%s", a->name);
    (void)snprintf(a->owner, sizeof a->owner, "approle/%s", a->name);
    TRY(find(a, document_space(DOCUMENT_APPROLE), a->name, &a->role));
    if (a->role != NULL && !is_set(a->role, "application")) {
        return refuse(a, ERR_USAGE,
                      "the role %s was not made by 'app add'; manage it through the API, or choose "
                      "another name",
                      a->name);
    }
    if (strcmp(command, "add") == 0) {
        return add(a);
    }
    if (a->role == NULL) {
        return refuse(a, ERR_NOTFOUND,
                      "there is no transit application %s; see 'ringkeep app list --transit'",
                      a->name);
    }
    if (strcmp(command, "show") == 0) {
        return show(a);
    }
    REQUIRE(strcmp(command, "remove") == 0, ERR_USAGE);
    return remove_all(a);
}

static enum err answer(struct app_request *q)
{
    struct application a = { .q = q,
                             .g = q->g,
                             .store = gateway_mount_find(q->g, q->g->config->transit.auth_mount),
                             .request = q->request,
                             .reply = q->reply,
                             .rows = q->rows,
                             .files = json_object_get(q->request, "files"),
                             .name = q->name };
    const enum err e = run(&a, q->command);
    json_decref(a.role);
    return e;
}

enum err application_command(struct gateway *g)
{
    return app_request_serve(g, answer);
}
