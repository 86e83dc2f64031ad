/* SPDX-License-Identifier: Apache-2.0 */
/* sys/mounts and sys/auth. Transit mounts and the default login paths always exist, and have a
 * record only for their settings. A login method at another path gets a random `scope`, so that
 * nothing of a disabled method works for a later one at that path. */
#include "base/random.h"
#include "gateway/auth/tables.h"
#include "gateway/auth/tidy.h"

#define LOGIN_PREFIX "auth/"
#define SCOPE_SIZE 8u

static const char *const types[] = { "approle", "cert", "jwt", "kubernetes", "token", NULL };

bool method_is_type(const char *name)
{
    size_t i = 0;
    while (types[i] != NULL && strcmp(types[i], name) != 0) {
        i++;
    }
    return types[i] != NULL;
}

size_t method_path_size(const char *path)
{
    static const char *const routes[] = { "login", "config", "role", "certs", "tune", NULL };
    size_t size = strcspn(path, "/");
    for (; path[size] == '/'; size += 1 + strcspn(path + size + 1, "/")) {
        for (size_t i = 0; routes[i] != NULL; i++) {
            if (gateway_is_within(path + size + 1, routes[i])) {
                return size;
            }
        }
    }
    return size;
}

/* -- records ---------------------------------------------------------------------------- */

struct entry {
    char name[RECORD_NAME];
    uint64_t revision;
    json_t *value;
};

static void entry_drop(struct entry *e)
{
    json_decref(e->value);
}
#define ENTRY_SCOPED __attribute__((cleanup(entry_drop))) struct entry

static void name_record(unsigned kind, const char *path, char out[RECORD_NAME])
{
    (void)snprintf(out, RECORD_NAME, "%s%.*s", kind == MOUNT_LOGIN ? LOGIN_PREFIX : "",
                   (int)GATEWAY_NAME - 1, path);
}

void method_record_name(const char *path, char out[RECORD_NAME])
{
    name_record(MOUNT_LOGIN, path, out);
}

static enum err load(
    struct gateway_mount *m, unsigned kind, const char *path, unsigned flags, struct entry *out)
{
    name_record(kind, path, out->name);
    struct ringkeep_record r = { SPACE_MOUNT, out->name, 0 };
    const enum err e = store_read(m, &r, flags, &out->value);
    out->revision = r.revision;
    if (e != ERR_NOTFOUND || (kind == MOUNT_LOGIN && !method_is_type(path))) {
        return e;
    }
    out->value = json_pack("{ss s{}}", "type", kind == MOUNT_LOGIN ? path : "transit", "config");
    REQUIRE(out->value != NULL, ERR_NOMEM);
    return ERR_OK;
}

enum err method_get(struct gateway_mount *m, const char *path, unsigned flags, json_t **out)
{
    ENTRY_SCOPED entry = { .value = NULL };
    TRY(load(m, MOUNT_LOGIN, path, flags, &entry));
    *out = json_incref(entry.value);
    return ERR_OK;
}

enum err method_bind(const struct call *c, json_t *credential)
{
    if (!is_set(c->method, "scope")) {
        return ERR_OK;
    }
    TRY(set_value(credential, "method", json_string(c->login_path)));
    return set_value(credential, "scope", json_string(text_of(c->method, "scope")));
}

enum err method_check(struct gateway_mount *m, const json_t *credential, unsigned flags)
{
    json_auto_t *method = NULL;
    if (is_set(credential, "scope")) {
        TRY(method_get(m, text_of(credential, "method"), flags, &method));
    }
    REQUIRE(strcmp(text_of(credential, "scope"), text_of(method, "scope")) == 0, ERR_NOTFOUND);
    return ERR_OK;
}

static enum err load_requested(struct call *c, struct entry *out)
{
    if (c->route->variant == MOUNT_TRANSIT &&
        gateway_mount_find(c->api->gateway, c->argument[0]) == NULL) {
        return ERR_NOTFOUND;
    }
    return load(c->api->store, c->route->variant, c->argument[0], RINGKEEP_LINEARIZABLE, out);
}

static enum err load_existing(struct call *c, struct entry *out)
{
    const enum err e = load_requested(c, out);
    const bool below_auth = gateway_is_within(c->request->path, API_PREFIX "sys/auth");
    /* Terraform recognizes a missing mount by these words. */
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "No %s at %s/", below_auth ? "auth engine" : "secret engine mount",
                     c->argument[0]);
}

/* -- reading ---------------------------------------------------------------------------- */

static enum err complete(json_t *mount)
{
    TRY(settings_complete(mount_settings, mount));
    return settings_complete(tuning_settings, json_object_get(mount, "config"));
}

static enum err describe(const struct call *c, const struct entry *e)
{
    const uint64_t hash =
        credential_share(is_set(e->value, "scope") ? text_of(e->value, "scope") : e->name);
    const char *prefix = c->route->variant == MOUNT_LOGIN ? "auth_" : "";
    TRY(set_value(e->value, "accessor",
                  json_sprintf("%s%s_%08x", prefix, text_of(e->value, "type"), (unsigned)hash)));
    (void)json_object_del(e->value, "scope");
    return complete(e->value);
}

static enum err add_to_list(struct call *c, const char *path, unsigned flags, json_t *all)
{
    ENTRY_SCOPED entry = { .value = NULL };
    char key[RECORD_NAME + 1];
    const enum err e = load(c->api->store, c->route->variant, path, flags, &entry);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    TRY(describe(c, &entry));
    (void)snprintf(key, sizeof(key), "%s/", path);
    return set_value(all, key, json_incref(entry.value));
}

static enum err list_transit(struct call *c, unsigned flags)
{
    const struct gateway_config *config = c->api->gateway->config;
    json_auto_t *all = json_object();
    for (size_t i = 0; i < config->transit_mounts; i++) {
        TRY(add_to_list(c, config->mounts[i].name, flags, all));
    }
    return call_flat_data(c, json_incref(all));
}

static enum err list_methods(struct call *c, unsigned flags)
{
    json_auto_t *all = json_object();
    json_auto_t *paths = json_array();
    TRY(store_names_below(c->api->store, SPACE_MOUNT, LOGIN_PREFIX, flags, paths));
    for (size_t i = 0; types[i] != NULL; i++) {
        TRY(add_to_list(c, types[i], flags, all));
    }
    for (size_t i = 0; i < json_array_size(paths); i++) {
        TRY(add_to_list(c, text_at(paths, i), flags, all));
    }
    return call_flat_data(c, json_incref(all));
}

/* Applications look for their mount when they start, so this works without a majority. */
enum err mounts_list(struct call *c)
{
    enum err (*list)(struct call *, unsigned) =
        c->route->variant == MOUNT_TRANSIT ? list_transit : list_methods;
    if (list(c, RINGKEEP_LINEARIZABLE) == ERR_OK) {
        return ERR_OK;
    }
    return list(c, 0);
}

enum err mounts_read(struct call *c)
{
    ENTRY_SCOPED entry = { .value = NULL };
    TRY(load_existing(c, &entry));
    TRY(describe(c, &entry));
    return call_flat_data(c, json_incref(entry.value));
}

enum err mounts_read_tuning(struct call *c)
{
    ENTRY_SCOPED entry = { .value = NULL };
    TRY(load_existing(c, &entry));
    TRY(complete(entry.value));
    json_t *tuning = json_object_get(entry.value, "config");
    TRY(set_value(tuning, "description", json_string(text_of(entry.value, "description"))));
    if (is_set(entry.value, "options")) {
        TRY(set_value(tuning, "options", json_incref(json_object_get(entry.value, "options"))));
    }
    return call_flat_data(c, json_incref(tuning));
}

/* -- changing --------------------------------------------------------------------------- */

static enum err apply_tuning(struct call *c, json_t *given, json_t *mount)
{
    static const char *const outer[] = { "description", "options", NULL };
    json_t *tuning = json_object_get(mount, "config");
    TRY(settings_apply(c, tune_settings, given, tuning));
    for (const char *const *name = outer; *name != NULL; name++) {
        json_t *value = json_object_get(tuning, *name);
        if (value != NULL) {
            TRY(set_value(mount, *name, json_incref(value)));
            (void)json_object_del(tuning, *name);
        }
    }
    const uint64_t ttl = number_of(tuning, "default_lease_ttl"),
                   max_ttl = number_of(tuning, "max_lease_ttl");
    if (max_ttl != 0 && ttl > max_ttl) {
        return call_fail(c, 400, "default_lease_ttl exceeds max_lease_ttl");
    }
    return ERR_OK;
}

/* Writes only what is new or changed, so that a setup script also runs on a `cu` mount. */
static enum err update(struct call *c, const struct entry *e, json_t *settings, json_t *tuning)
{
    TRY(complete(e->value));
    json_auto_t *before = json_deep_copy(e->value);
    TRY(settings_apply(c, mount_settings, settings, e->value));
    TRY(apply_tuning(c, tuning, e->value));
    if (c->dry_run ||
        (json_equal(before, e->value) && (e->revision != 0 || !is_set(e->value, "scope")))) {
        return ERR_OK;
    }
    return store_write(c->api->store,
                       &(struct ringkeep_record){ SPACE_MOUNT, e->name, e->revision }, e->value);
}

static enum err tune_once(struct call *c)
{
    ENTRY_SCOPED entry = { .value = NULL };
    TRY(load_existing(c, &entry));
    return update(c, &entry, NULL, c->body);
}

enum err mounts_tune(struct call *c)
{
    return store_retry(c, tune_once);
}

static enum err new_method(struct call *c, const char *type, json_t **out)
{
    const char *path = c->argument[0];
    json_auto_t *paths = json_array();
    uint8_t scope[SCOPE_SIZE];
    char hex[2 * SCOPE_SIZE + 1];
    if (!method_is_type(type) || strcmp(type, "token") == 0) {
        return call_fail(c, 400, "type must be approle, cert, jwt or kubernetes");
    }
    if (method_path_size(path) != strlen(path) || gateway_is_within(path, "token")) {
        return call_fail(c, 400,
                         "a path cannot start with token/, or have login, config, role, certs or "
                         "tune after a slash");
    }
    TRY(store_names_below(c->api->store, SPACE_MOUNT, LOGIN_PREFIX, RINGKEEP_LINEARIZABLE, paths));
    if (json_array_size(paths) >= LIMIT_LOGIN_METHODS) {
        return call_fail(c, 400, "there are already %u login methods: disable one",
                         LIMIT_LOGIN_METHODS);
    }
    random_fill(random_system(), scope, sizeof(scope));
    *out = json_pack("{ss ss+ s{}}", "type", type, "scope",
                     hex_from(bytes_of(scope, sizeof(scope)), hex), "/", "config");
    return ERR_OK;
}

static enum err enable_once(struct call *c)
{
    ENTRY_SCOPED entry = { .value = NULL };
    json_auto_t *settings = json_object();
    const char *type = text_of(c->body, "type");
    const enum err e = load_requested(c, &entry);
    if (c->route->variant == MOUNT_TRANSIT && (e == ERR_NOTFOUND || strcmp(type, "transit") != 0)) {
        return call_fail(c, 400,
                         "only transit mounts exist; add one in the gateway's configuration file");
    }
    if (e == ERR_OK &&
        (is_set(entry.value, "scope") || strcmp(type, text_of(entry.value, "type")) != 0)) {
        return call_fail(c, 400, "path is already in use at %s/, by a method of type %s",
                         c->argument[0], text_of(entry.value, "type"));
    }
    if (e == ERR_NOTFOUND) {
        TRY(new_method(c, type, &entry.value));
    } else {
        TRY(e);
    }
    TRY(settings_apply(c, enable_settings, c->body, settings));
    (void)json_object_del(settings, "config");
    return update(c, &entry, settings, json_object_get(c->body, "config"));
}

enum err mounts_enable(struct call *c)
{
    return store_retry(c, enable_once);
}

/* Vault destroys a mount's keys with it. Here, other applications may use them. */
static enum err release_transit(struct call *c)
{
    const struct gateway_mount *m = gateway_mount_find(c->api->gateway, c->argument[0]);
    json_auto_t *keys = json_array();
    REQUIRE(m->opened, ERR_UNREACHABLE);
    TRY((enum err)ringkeep_named_list(m->client, m->keyring_id, RINGKEEP_NAMED_LABELS,
                                      call_collect_name, keys));
    if (json_array_size(keys) > 0) {
        return call_fail(c, 400,
                         "the mount still has keys: delete them, or remove the mount from the "
                         "gateway's configuration file");
    }
    call_warn(c, "the mount is served until it is removed from the gateway's configuration file");
    return ERR_OK;
}

static enum err release_method(struct call *c, json_t *method)
{
    if (strcmp(c->argument[0], "token") == 0) {
        return call_fail(c, 400, "auth/token cannot be disabled");
    }
    c->method = json_incref(method);
    TRY(document_delete_all(c));
    if (is_set(method, "scope")) {
        return ERR_OK;
    }
    return token_revoke_logins(c->api->store, c->argument[0]);
}

/* The record goes last, so that an interrupted request can be repeated. */
enum err mounts_disable(struct call *c)
{
    ENTRY_SCOPED entry = { .value = NULL };
    if (c->route->variant == MOUNT_TRANSIT && gateway_is_within(c->argument[0], "auth")) {
        return call_fail(c, 400, "disable a login method at sys/%s", c->argument[0]);
    }
    const enum err e = load_requested(c, &entry);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (c->route->variant == MOUNT_TRANSIT) {
        TRY(release_transit(c));
    } else {
        TRY(release_method(c, entry.value));
    }
    return store_delete(c->api->store, SPACE_MOUNT, entry.name);
}
