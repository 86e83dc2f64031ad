/* SPDX-License-Identifier: Apache-2.0 */
/* Validates quotas, follows their records, and applies them to calls. */
#include "gateway/auth/quotas.h"

#include <ctype.h>
#include <inttypes.h>
#include <pthread.h>

#include "base/clock.h"
#include "base/log.h"
#include "client/history.h"
#include "client/link/virtual.h"
#include "client/named/record.h"
#include "gateway/quota/table.h"
#include "proto/key/pkcs11_numbers.h"

#define OWN_ROUTES "sys/quotas"
#define LOGIN_PREFIX "auth/"

const struct setting quota_settings[] = {
    { "name", SETTING_TEXT, NULL, SETTING_HONORED },
    { "type", SETTING_CHOICE, "|rate-limit|", SETTING_HONORED },
    { "path", SETTING_TEXT, NULL, SETTING_HONORED },
    { "role", SETTING_TEXT, NULL, SETTING_HONORED },
    { "rate", SETTING_REAL, NULL, SETTING_HONORED },
    { "interval", SETTING_DURATION, NULL, SETTING_HONORED },
    { "block_interval", SETTING_DURATION, NULL, SETTING_HONORED },
    { "group_by", SETTING_CHOICE, "||ip|none|", SETTING_HONORED },
    { "inheritable", SETTING_FLAG, NULL, SETTING_REFUSED },
    { "secondary_rate", SETTING_NUMBER, NULL, SETTING_REFUSED },
    { 0 },
};

/* -- documents -------------------------------------------------------------------------- */

static uint64_t share_of_role(const char *login_path, const char *role)
{
    char owner[LIMIT_QUOTA_PATH + RECORD_NAME + 1];
    (void)snprintf(owner, sizeof(owner), "%s/%s", login_path, role);
    return credential_share(owner);
}

/* Roles and policies are found whatever the case of their names, so quotas compare those in lower
 * case. The names of mounts, login methods and keys are exact. */
static char *fold_names(char *path)
{
    char *at = path + strlen(path);
    if (gateway_is_within(path, "sys/policy") || gateway_is_within(path, "sys/policies")) {
        at = path;
    } else if (strncmp(path, LOGIN_PREFIX, strlen(LOGIN_PREFIX)) == 0) {
        at = path + strlen(LOGIN_PREFIX) + method_path_size(path + strlen(LOGIN_PREFIX));
    }
    for (; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return path;
}

/* Copies the path without a final slash or star. False if the rest is not the start of a path. */
static bool read_stem(const json_t *document, char out[LIMIT_QUOTA_PATH + 1])
{
    const char *path = text_of(document, "path");
    size_t size = strlen(path);
    size -= size > 0 && path[size - 1] == '*';
    size -= size > 1 && path[size - 1] == '/';
    (void)snprintf(out, LIMIT_QUOTA_PATH + 1, "%.*s", (int)size, path);
    return size < LIMIT_QUOTA_PATH && out[0] != '/' && strstr(path, "//") == NULL &&
           strspn(out, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-/") ==
               size;
}

/* Returns what is wrong with the document, or NULL. */
static const char *read_rule(const json_t *document, const char *name, struct quota_rule *out)
{
    char stem[LIMIT_QUOTA_PATH + 1];
    const char *path = text_of(document, "path"), *group = text_of(document, "group_by");
    const bool has_role = is_set(document, "role");
    *out = (struct quota_rule){ .rate = json_number_value(json_object_get(document, "rate")),
                                .interval_s = number_of(document, "interval"),
                                .block_s = number_of(document, "block_interval"),
                                .by_address =
                                    strcmp(group, "ip") == 0 || (group[0] == '\0' && !has_role) };
    (void)snprintf(out->name, sizeof(out->name), "%s", name);
    if (out->rate < LIMIT_QUOTA_RATE_MIN || out->rate > LIMIT_QUOTA_RATE_MAX) {
        return "rate is required, and must be from 0.001 to 1000000000 requests per interval";
    }
    if (out->interval_s == 0 || out->interval_s > LIMIT_QUOTA_INTERVAL_S ||
        out->block_s > LIMIT_QUOTA_INTERVAL_S) {
        return "interval and block_interval must be at most 31 days";
    }
    if (!read_stem(document, stem)) {
        return "path must look like transit/encrypt/KEY, without /v1/, and only its end may be *";
    }
    const bool is_glob = strchr(path, '*') != NULL;
    if (has_role && (is_glob || strncmp(stem, LOGIN_PREFIX, strlen(LOGIN_PREFIX)) != 0)) {
        return "with a role, path must be its login method, such as auth/approle";
    }
    if (has_role) {
        out->role = share_of_role(stem + strlen(LOGIN_PREFIX), text_of(document, "role"));
    } else if (is_glob) {
        (void)snprintf(out->prefix, sizeof(out->prefix), "%.*s", (int)strlen(path) - 1, path);
    } else if (stem[0] != '\0') {
        (void)snprintf(out->prefix, sizeof(out->prefix), "%s/", stem);
    }
    (void)fold_names(out->prefix);
    return NULL;
}

/* Whether some path is below `root` and starts with the prefix. */
static bool reaches(const char *prefix, const char *root)
{
    return gateway_is_within(prefix, root) || strncmp(root, prefix, strlen(prefix)) == 0;
}

/* A mistyped path would limit nothing, and say nothing. */
static enum err check_path(struct call *c, const char *prefix)
{
    const struct gateway *g = c->api->gateway;
    bool known = reaches(prefix, "sys") || reaches(prefix, "auth");
    for (size_t i = 0; i < g->config->transit_mounts; i++) {
        known = known || reaches(prefix, g->mounts[i].config->name);
    }
    if (!known) {
        return call_fail(c, 400, "path must be empty, or begin with a mount, auth/ or sys/");
    }
    if (gateway_is_within(prefix, OWN_ROUTES) || gateway_is_within(prefix, "sys/health")) {
        return call_fail(c, 400, "health checks and " OWN_ROUTES " cannot be limited");
    }
    return ERR_OK;
}

/* Gives the role its stored spelling, which its tokens have. Sets c->method. */
static enum err find_role(struct call *c, const char *login_path, json_t *document)
{
    json_auto_t *role = NULL;
    REQUIRE(strlen(login_path) < GATEWAY_NAME, ERR_NOTFOUND);
    TRY(method_get(c->api->store, login_path, RINGKEEP_LINEARIZABLE, &c->method));
    for (unsigned kind = DOCUMENT_APPROLE; kind <= DOCUMENT_KUBERNETES; kind++) {
        if (strcmp(strchr(document_space(kind), '/') + 1, text_of(c->method, "type")) == 0) {
            TRY(role_load(c, kind, text_of(document, "role"), &role));
            return set_value(document, "role", json_string(text_of(role, "name")));
        }
    }
    return ERR_NOTFOUND;
}

static enum err check_role(struct call *c, json_t *document, struct quota_rule *rule)
{
    char stem[LIMIT_QUOTA_PATH + 1];
    const char *login_path = stem + strlen(LOGIN_PREFIX);
    (void)read_stem(document, stem);
    const enum err e = find_role(c, login_path, document);
    json_decref(c->method); /* its scope must not precede the quota's name */
    c->method = NULL;
    if (e == ERR_NOTFOUND) {
        return call_fail(c, 400, "no login method at %s has the role '%.64s': create it first",
                         stem, text_of(document, "role"));
    }
    rule->role = share_of_role(login_path, text_of(document, "role"));
    return e;
}

/* -- following the store ---------------------------------------------------------------- */

static struct {
    struct api *api;
    uv_timer_t timer;
    pthread_mutex_t lock; /* keeps an older listing from undoing a change that was made here */
    json_t *revisions;    /* of the records that the table reflects, by name */
    bool failing;
    struct client_position position; /* up to which the poll knows of no change */
    uint64_t list_at_ms;             /* when it lists the quotas regardless */
} follower = { .lock = PTHREAD_MUTEX_INITIALIZER };

static enum err load(const char *name, unsigned flags)
{
    json_auto_t *document = NULL;
    struct quota_table *table = follower.api->gateway->quotas;
    struct ringkeep_record r = { SPACE_QUOTA, name, 0 };
    struct quota_rule rule;
    const enum err e = store_read(follower.api->store, &r, flags, &document);
    if (e == ERR_NOTFOUND) {
        quota_table_remove(table, name);
        (void)json_object_del(follower.revisions, name);
        return ERR_OK;
    }
    REQUIRE(e == ERR_OK || e == ERR_VERSION || e == ERR_BAD_CONTENT, e);
    if (e != ERR_OK || read_rule(document, name, &rule) != NULL) {
        log_warn("the quota %s is damaged or from a later release, and is not applied", name);
        quota_table_remove(table, name);
    } else if (quota_table_set(table, &rule) != ERR_OK) {
        return ERR_OK; /* it is tried again, and must not keep the others from being loaded */
    }
    return set_number(follower.revisions, name, r.revision);
}

static bool note_revision(void *listed, const struct ringkeep_record *r)
{
    return !gateway_is_path(r->name) || set_number(listed, r->name, r->revision) == ERR_OK;
}

/* Lists the names, and reads only the records that have changed. */
static enum err catch_up(unsigned flags)
{
    const struct gateway_mount *m = follower.api->store;
    json_auto_t *listed = json_object();
    json_auto_t *changed = json_array();
    TRY((enum err)ringkeep_record_list(m->client, m->keyring_id, SPACE_QUOTA, flags, note_revision,
                                       listed));
    json_t *const sides[] = { follower.revisions, listed };
    for (size_t i = 0; i < 2; i++) {
        for (void *at = json_object_iter(sides[i]); at != NULL;
             at = json_object_iter_next(sides[i], at)) {
            const char *name = json_object_iter_key(at);
            const uint64_t known = number_of(follower.revisions, name);
            if (known == number_of(listed, name) || (i == 1 && known != 0)) {
                continue;
            }
            REQUIRE(json_array_append_new(changed, json_string(name)) == 0, ERR_NOMEM);
        }
    }
    for (size_t i = 0; i < json_array_size(changed); i++) {
        TRY(load(text_at(changed, i), flags));
    }
    return ERR_OK;
}

/* Updates the table from one record, or from all if `name` is NULL. */
static enum err follow(const char *name, unsigned flags)
{
    enum err e;
    (void)pthread_mutex_lock(&follower.lock);
    if (name == NULL) {
        e = catch_up(flags);
    } else {
        e = load(name, flags);
    }
    (void)pthread_mutex_unlock(&follower.lock);
    return e;
}

static enum err note_changed(void *due, const struct ringkeep_object *o)
{
    char label[RINGKEEP_NAME_MAX + 1];
    if (record_name_of(o, CKA_LABEL, label) &&
        strcmp(label, STORED_LABEL_PREFIX SPACE_QUOTA) == 0) {
        *(bool *)due = true;
    }
    return ERR_OK;
}

static enum err note_destroyed(void *due, const uint8_t *id)
{
    (void)id;
    *(bool *)due = true;
    return ERR_OK;
}

/* Listing opens every quota's record, so the keyring's history says when that is worth it. An HA
 * group has no common history. */
static bool is_listing_due(void)
{
    const struct gateway_mount *m = follower.api->store;
    const uint64_t now_ms = clock_mono_ms(clock_system());
    bool due = false;
    const struct client_history h = { m->client,    m->keyring_id,  false,
                                      note_changed, note_destroyed, &due };
    if (quota_table_is_empty(follower.api->gateway->quotas) ||
        client_is_virtual(m->client, m->keyring_id)) {
        return true;
    }
    if (!follower.failing && now_ms < follower.list_at_ms &&
        client_history_read(&h, &follower.position) == ERR_OK) {
        return due;
    }
    follower.list_at_ms = 0;
    if (client_history_position(&h, &follower.position) == ERR_OK) {
        follower.list_at_ms = now_ms + LIMIT_QUOTA_LIST_MS;
    }
    return true;
}

static void run_poll(void *arg)
{
    (void)arg;
    if (!is_listing_due()) {
        return;
    }
    const enum err e = follow(NULL, RECORD_LOCAL);
    if (e != ERR_OK && !follower.failing) {
        log_warn("cannot read the quotas, so the known ones stay in force: %s", err_text(e));
    }
    follower.failing = e != ERR_OK;
}

static void on_due(uv_timer_t *timer);

static void on_polled(void *arg)
{
    (void)uv_timer_start(arg, on_due, LIMIT_QUOTA_POLL_MS, 0);
}

static void on_due(uv_timer_t *timer)
{
    const struct api *api = follower.api;
    if (!api->store->healthy) {
        (void)uv_timer_start(timer, on_due, LIMIT_QUOTA_LOGIN_MS, 0);
    } else if (gateway_pool_post(api->gateway->lookups, (uintptr_t)timer, run_poll, on_polled,
                                 timer) != ERR_OK) {
        on_polled(timer);
    }
}

enum err quotas_start(struct api *api)
{
    follower.api = api;
    follower.revisions = json_object();
    REQUIRE(follower.revisions != NULL, ERR_NOMEM);
    TRY(quota_table_open(&api->gateway->quotas));
    (void)uv_timer_init(api->gateway->loop, &follower.timer);
    on_due(&follower.timer);
    return ERR_OK;
}

/* -- changes ---------------------------------------------------------------------------- */

static enum err check_table(struct call *c, const struct quota_rule *rule)
{
    char other[LIMIT_QUOTA_NAME + 1];
    struct quota_table *table = c->api->gateway->quotas;
    if (quota_table_check(table, rule, other) == ERR_OK) {
        return ERR_OK;
    }
    TRY(follow(NULL, RINGKEEP_LINEARIZABLE)); /* another gateway may have removed the obstacle */
    const enum err e = quota_table_check(table, rule, other);
    if (e == ERR_EXISTS) {
        return call_fail(c, 400, "the quota %s has the same path and role: change that one", other);
    }
    if (e == ERR_FULL) {
        return call_fail(c, 400, "there are already %u quotas: delete one first", LIMIT_QUOTAS);
    }
    return e;
}

enum err quotas_check(struct call *c, json_t *document)
{
    struct quota_rule rule;
    if (is_set(c->body, "name") && strcmp(text_of(c->body, "name"), c->argument[0]) != 0) {
        return call_fail(c, 400, "name differs from the name in the request's path");
    }
    if (number_of(document, "interval") == 0) {
        TRY(set_number(document, "interval", 1));
    }
    const char *problem = read_rule(document, c->argument[0], &rule);
    if (problem != NULL) {
        return call_fail(c, 400, "%s", problem);
    }
    if (rule.role != 0) {
        TRY(check_role(c, document, &rule));
    } else {
        TRY(check_path(c, rule.prefix));
    }
    return check_table(c, &rule);
}

enum err quotas_write(struct call *c)
{
    TRY(document_write(c));
    return follow(c->argument[0], RINGKEEP_LINEARIZABLE);
}

enum err quotas_delete(struct call *c)
{
    TRY(document_delete(c));
    return follow(c->argument[0], RINGKEEP_LINEARIZABLE);
}

/* -- requests --------------------------------------------------------------------------- */

static enum err admit(struct call *c, uint64_t role, const char *path)
{
    const struct clock *clock = clock_system();
    const struct quota_request request = { .role = role,
                                           .path = path,
                                           .address = c->waiter.share,
                                           .now_ns = clock->mono_ns(clock->impl),
                                           .preview = c->head_only };
    struct quota_verdict v;
    quota_table_admit(c->api->gateway->quotas, &request, &v);
    if (v.crowded) {
        (void)gateway_limit_reached(GATEWAY_QUOTA_ADDRESSES, LIMIT_QUOTA_ADDRESSES);
    }
    if (v.wait_s == 0) {
        return ERR_OK;
    }
    c->retry_after_s = v.wait_s;
    /* A quota's name may be a tenant's, so strangers do not learn it. */
    return call_fail(c, 429, "rate limit quota exceeded: retry in %" PRIu64 " s%s%s", v.wait_s,
                     role == 0 ? "" : "; the quota is ", role == 0 ? "" : v.name);
}

enum err quotas_admit(struct call *c)
{
    char folded[LIMIT_QUOTA_PATH + 2]; /* no quota's path is longer */
    const char *path = c->request->path + strlen(API_PREFIX);
    if (quota_table_is_empty(c->api->gateway->quotas) ||
        (c->token != NULL && gateway_is_within(path, OWN_ROUTES))) {
        return ERR_OK;
    }
    (void)snprintf(folded, sizeof(folded), "%s", path);
    return admit(c, c->token == NULL ? 0 : c->token->share, fold_names(folded));
}

enum err quotas_admit_login(struct call *c, const json_t *role)
{
    if (c->role_charged) {
        return ERR_OK;
    }
    c->role_charged = true;
    return admit(c, share_of_role(c->login_path, text_of(role, "name")), NULL);
}
