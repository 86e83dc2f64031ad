/* SPDX-License-Identifier: Apache-2.0 */
/* Issuing, reading, renewing and revoking tokens. A child token is valid only while its ancestors
 * are, so revoking a tree is one write. */
#include <unistd.h>

#include "base/clock.h"
#include "client/named/record.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/lifetime.h"
#include "gateway/auth/networks.h"
#include "gateway/auth/quotas.h"
#include "gateway/auth/wrapped.h"
#include "gateway/limits.h"

enum err token_expiry(struct gateway_mount *m,
                      const json_t *record,
                      unsigned flags,
                      uint64_t *out_s)
{
    const json_t *ancestors = json_object_get(record, "ancestors");
    *out_s = number_of(record, "expires");
    TRY(method_check(m, record, flags));
    for (size_t i = 0; i < json_array_size(ancestors); i++) {
        json_auto_t *ancestor = NULL;
        TRY(store_read(m, &(struct ringkeep_record){ SPACE_TOKEN, text_at(ancestors, i), 0 }, flags,
                       &ancestor));
        TRY(method_check(m, ancestor, flags));
        *out_s = lifetime_shorter(*out_s, number_of(ancestor, "expires"));
    }
    if (*out_s != 0 && *out_s <= clock_wall_s(clock_system())) {
        return ERR_NOTFOUND;
    }
    return ERR_OK;
}

static enum err read_valid(struct gateway_mount *m,
                           struct ringkeep_record *r,
                           unsigned flags,
                           json_t **out,
                           uint64_t *expires_s)
{
    TRY(store_read(m, r, flags, out));
    return token_expiry(m, *out, flags, expires_s);
}

/* Anyone can send unknown tokens. If they follow closely, all threads wait for the same instant,
 * which limits the rate of confirmations and lets the threads share them. */
static void pace_misses(void)
{
    static _Atomic uint64_t last_tick;
    const uint64_t now_ms = clock_mono_ms(clock_system()), tick = now_ms / LIMIT_GATEWAY_MISS_MS;
    if (atomic_exchange(&last_tick, tick) + 1 >= tick) {
        (void)usleep(1000u * (unsigned)(LIMIT_GATEWAY_MISS_MS - now_ms % LIMIT_GATEWAY_MISS_MS));
    }
}

/* Reads a valid token. Only a miss is confirmed by a majority, so valid tokens work without one. */
static enum err find_valid(struct gateway_mount *m,
                           const char *accessor,
                           json_t **out,
                           uint64_t *expires_s)
{
    struct ringkeep_record r = { SPACE_TOKEN, accessor, 0 };
    const enum err e = read_valid(m, &r, RECORD_LOCAL, out, expires_s);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(record_check_majority(&(struct record_store){ m->client, m->keyring_id }, SPACE_TOKEN));
    pace_misses();
    return read_valid(m, &r, RINGKEEP_LINEARIZABLE, out, expires_s);
}

static void drop_token(struct cached *value)
{
    acl_drop(&((struct token *)value)->acl);
    json_decref(((struct token *)value)->networks);
    free(value);
}

enum err token_load(struct gateway_mount *m, const char *accessor, struct cached **out)
{
    json_auto_t *record = NULL;
    struct token *t = calloc(1, sizeof(*t));
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->cached.drop = drop_token;
    *out = &t->cached;
    TRY(find_valid(m, accessor, &record, &t->expires_s));
    TRY(hex_to(text_of(record, "hash"), t->hash, DIGEST_SIZE));
    (void)snprintf(t->accessor, sizeof(t->accessor), "%s", accessor);
    (void)snprintf(t->name, sizeof(t->name), "%s", text_of(record, "display_name"));
    if (strchr(text_of(record, "owner"), '/') != NULL) {
        (void)snprintf(t->role, sizeof(t->role), "%s", text_of(record, "owner"));
    }
    t->counted = number_of(record, "num_uses") != 0;
    t->networks = json_incref(json_object_get(record, "bound_cidrs"));
    t->share = credential_share(text_of(record, "owner"));
    const json_t *policies = json_object_get(record, "policies");
    t->root = list_has(policies, "root");
    for (size_t i = 0; i < json_array_size(policies) && !t->root; i++) {
        TRY(policies_load(m, text_at(policies, i), &t->acl));
    }
    return ERR_OK;
}

static enum err check_known(struct call *c, enum err e)
{
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 403, "permission denied: bad token");
}

static enum err spend_once(struct call *c)
{
    struct ringkeep_record r = { SPACE_TOKEN, c->token->accessor, 0 };
    TRY(store_read(c->api->store, &r, RINGKEEP_LINEARIZABLE, &c->counted));
    return credential_spend(c->api->store, &r, c->counted, "num_uses");
}

enum err token_spend(struct call *c)
{
    return check_known(c, store_retry(c, spend_once));
}

bool token_is_batch(const json_t *document)
{
    const char *type = text_of(document, "token_type");
    return strcmp(type, "batch") == 0 || strcmp(type, "default-batch") == 0;
}

static const char *type_of(const json_t *record)
{
    return token_is_batch(record) ? "batch" : "service";
}

/* -- issuing ---------------------------------------------------------------------------- */

static enum err issue(struct gateway_mount *m, json_t *record, struct credential *out)
{
    TRY(lifetime_begin(record, clock_wall_s(clock_system())));
    return credential_issue(m, SPACE_TOKEN, record, out);
}

static json_t *auth_of(const struct call *c,
                       const json_t *record,
                       const char *token,
                       uint64_t lease_s)
{
    json_t *policies = json_object_get(record, "policies");
    return json_pack("{ss ss sO sO sO? sI sb sb ss ss sI}", "client_token", token, "accessor",
                     c->subject, "policies", policies, "token_policies", policies, "metadata",
                     json_object_get(record, "meta"), "lease_duration", (json_int_t)lease_s,
                     "renewable", flag_of(record, "renewable"), "orphan",
                     json_object_get(record, "ancestors") == NULL, "entity_id", "", "token_type",
                     type_of(record), "num_uses", (json_int_t)number_of(record, "num_uses"));
}

static enum err issue_and_answer(struct call *c, json_t *record, bool with_default)
{
    CREDENTIAL_SCOPED token = { 0 };
    json_t *policies = json_object_get(record, "policies");
    if (with_default && !list_has(policies, "default") &&
        json_array_append_new(policies, json_string("default")) != 0) {
        return ERR_NOMEM;
    }
    const uint64_t wanted = number_of(record, number_of(record, "period") != 0 ? "period" : "ttl");
    TRY(set_value(record, "path", json_string(c->request->path + strlen(API_PREFIX))));
    const enum err e = issue(c->api->store, record, &token);
    if (e == ERR_FULL) {
        TRY(call_fail(c, 429,
                      "the role or parent has too many tokens (its limit is %u), or the keyring is "
                      "full: reuse them, or "
                      "shorten their TTL",
                      LIMIT_GATEWAY_CREDENTIALS));
    } else {
        TRY(e);
    }
    memcpy(c->subject, token.accessor, ACCESSOR_TEXT);
    c->issued_space = SPACE_TOKEN;
    (void)snprintf(c->subject_name, sizeof(c->subject_name), "%s", text_of(record, "display_name"));
    if (wanted > number_of(record, "ttl") && wanted > LIMIT_GATEWAY_TOKEN_MAX_S) {
        call_warn(
            c,
            "the TTL was shortened to the maximum of %llu seconds; see the method's max_lease_ttl",
            (unsigned long long)number_of(record, "ttl"));
    }
    if (json_object_get(record, "ancestors") != NULL && c->token->expires_s != 0) {
        call_warn(c, "this token expires with its parent; auth/token/create-orphan issues an "
                     "independent one");
    }
    return call_auth(c, auth_of(c, record, token.text, number_of(record, "ttl")));
}

enum err token_issue_root(struct gateway_mount *m, uint64_t ttl_s, struct credential *out)
{
    json_auto_t *record = json_pack("{ss s[s] sI}", "display_name", "root", "policies", "root",
                                    "explicit_max_ttl", (json_int_t)ttl_s);
    return issue(m, record, out);
}

static enum err make_batch(json_t *record)
{
    TRY(set_value(record, "token_type", json_string("batch")));
    return set_value(record, "renewable", json_false());
}

static enum err restrict_by_role(struct call *c, json_t *record, const json_t *role)
{
    const bool strict = flag_of(role, "token_strictly_bind_ip");
    /* As in Vault, only an AppRole login can get a token for another host. */
    if (strict || c->route->variant != DOCUMENT_APPROLE) {
        TRY(role_check_address(c, role, "token_bound_cidrs", 403));
    }
    if (strict) {
        TRY(set_value(record, "bound_cidrs", networks_of_address(c->request->address)));
    } else if (is_set(role, "token_bound_cidrs")) {
        TRY(set_value(record, "bound_cidrs",
                      json_incref(json_object_get(role, "token_bound_cidrs"))));
    }
    if (token_is_batch(role)) {
        TRY(make_batch(record));
    }
    return set_number(record, "num_uses", number_of(role, "token_num_uses"));
}

enum err token_grant(struct call *c, const json_t *role, const char *who, json_t *details)
{
    const char *role_name = text_of(role, "name");
    json_auto_t *policies = NULL;
    uint64_t lease = 0;
    TRY(policies_resolve(c, json_object_get(role, "token_policies"), &policies));
    json_auto_t *record =
        json_pack("{so so ss s{ss ss ss} sO}", "display_name",
                  json_sprintf("%s-%s-%s", c->login_path, role_name, who), "owner",
                  json_sprintf("%s/%s", c->login_path, role_name), "role_space",
                  document_space(c->route->variant), "meta", "role", role_name, "role_name",
                  role_name, "identity", who, "policies", policies);
    (void)json_object_update_missing(json_object_get(record, "meta"), details);
    TRY(method_bind(c, record));
    TRY(restrict_by_role(c, record, role));
    TRY(quotas_admit_login(c, role));
    TRY(lifetime_follow_role(record, role, c->method, &lease));
    TRY(set_number(record, "ttl", lease));
    return issue_and_answer(c, record, !flag_of(role, "token_no_default_policy"));
}

static enum err choose_policies(struct call *c, json_t *record, json_t *own)
{
    json_t *wanted = json_object_get(record, "policies");
    json_auto_t *resolved = NULL;
    if (json_array_size(wanted) == 0) {
        resolved = json_copy(own);
        for (size_t i = json_array_size(own); i-- > 0 && flag_of(record, "no_default_policy");) {
            if (strcmp(text_at(own, i), "default") == 0) {
                (void)json_array_remove(resolved, i);
            }
        }
        return set_value(record, "policies", json_incref(resolved));
    }
    TRY(policies_resolve(c, wanted, &resolved));
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        const char *name = text_at(resolved, i);
        if (list_has(own, name) ||
            ((c->capabilities & ACL_SUDO) != 0 && strcmp(name, "root") != 0)) {
            (void)json_array_set(wanted, i, json_array_get(resolved, i));
        } else if (!list_has(own, text_at(wanted, i))) {
            return call_fail(c, 400, "child policies must be a subset of the parent's");
        }
    }
    return ERR_OK;
}

static enum err link_to_parent(struct call *c, json_t *record, const json_t *parent)
{
    json_t *older = json_object_get(parent, "ancestors");
    if (json_array_size(older) >= LIMIT_GATEWAY_ANCESTORS) {
        return call_fail(c, 400, "a token has at most %u ancestors", LIMIT_GATEWAY_ANCESTORS);
    }
    if (is_set(parent, "bound_cidrs")) {
        TRY(set_value(record, "bound_cidrs", json_incref(json_object_get(parent, "bound_cidrs"))));
    }
    TRY(set_value(record, "ancestors", json_pack("[s]", c->token->accessor)));
    REQUIRE(older == NULL || json_array_extend(json_object_get(record, "ancestors"), older) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

static enum creator creator_of(const struct call *c)
{
    if (c->token->root) {
        return CREATOR_ROOT;
    }
    return (c->capabilities & ACL_SUDO) != 0 ? CREATOR_SUDO : CREATOR_PLAIN;
}

static enum err choose_lifetime(struct call *c, json_t *record)
{
    json_auto_t *method = NULL;
    const char *refusal = lifetime_refusal(record, creator_of(c));
    if (refusal != NULL) {
        return call_fail(c, 400, "%s", refusal);
    }
    if (strcmp(text_of(record, "type"), "batch") == 0) {
        if (number_of(record, "period") + number_of(record, "num_uses") +
                    number_of(record, "explicit_max_ttl") !=
                0 ||
            list_has(json_object_get(record, "policies"), "root")) {
            return call_fail(
                c, 400,
                "a batch token cannot have period, num_uses, explicit_max_ttl or the root policy");
        }
        TRY(make_batch(record));
    }
    TRY(method_get(c->api->store, "token", RINGKEEP_LINEARIZABLE, &method));
    return lifetime_choose(record, method, creator_of(c));
}

enum err token_create(struct call *c)
{
    json_auto_t *record = json_object();
    json_auto_t *parent = NULL;
    struct ringkeep_record r = { SPACE_TOKEN, c->token->accessor, 0 };
    uint64_t expires = 0;
    const bool privileged = (c->capabilities & ACL_SUDO) != 0;
    TRY(settings_apply(c, c->route->settings, c->body, record));
    if (c->token->counted) {
        return call_fail(c, 400, "a token with num_uses cannot create tokens");
    }
    TRY(check_known(c, read_valid(c->api->store, &r, RINGKEEP_LINEARIZABLE, &parent, &expires)));
    if (token_is_batch(parent)) {
        return call_fail(c, 400, "a batch token cannot create tokens");
    }
    TRY(choose_policies(c, record, json_object_get(parent, "policies")));
    TRY(choose_lifetime(c, record));
    /* The prefix keeps a chosen name from passing for a login's in the access log. */
    const char *name = text_of(record, "display_name");
    json_t *display_name = name[0] == '\0' ? json_string("token") : json_sprintf("token-%s", name);
    TRY(set_value(record, "display_name", display_name));
    if (c->route->variant == 0 && !flag_of(record, "no_parent")) {
        TRY(link_to_parent(c, record, parent));
    }
    if (!privileged) { /* child tokens use the parent's quota and scheduling share */
        TRY(set_value(record, "owner", json_string(text_of(parent, "owner"))));
    }
    return issue_and_answer(
        c, record,
        !flag_of(record, "no_default_policy") &&
            !list_has(json_object_get(record, "policies"), "root") &&
            (privileged || list_has(json_object_get(parent, "policies"), "default")));
}

/* -- existing tokens -------------------------------------------------------------------- */

static enum err select_token(struct call *c)
{
    return credential_select(c, c->route->variant == BY_ACCESSOR ? "accessor" : "token",
                             (enum credential_naming)c->route->variant);
}

static const char *selected_text(const struct call *c)
{
    if (c->route->variant == BY_SELF) {
        return c->token_text;
    }
    if (c->route->variant == BY_ACCESSOR) {
        return "";
    }
    return text_of(c->body, "token");
}

/* A token's last use has deleted its record before the handler runs. */
static bool selects_counted(const struct call *c)
{
    return c->counted != NULL && strcmp(c->subject, c->token->accessor) == 0;
}

/* Also finds a wrapping token, and describes it as Vault does. */
static enum err find_any(struct gateway_mount *m,
                         const char *accessor,
                         json_t **out,
                         uint64_t *expires_s)
{
    WRAPPED_SCOPED w = { 0 };
    const enum err e = find_valid(m, accessor, out, expires_s);
    REQUIRE(e == ERR_NOTFOUND, e);
    TRY(wrapped_find(m, accessor, &w));
    json_decref(*out);
    *out = json_incref(w.record);
    *expires_s = number_of(*out, "expires");
    TRY(set_number(*out, "explicit_max_ttl", number_of(*out, "ttl")));
    TRY(set_number(*out, "num_uses", 1));
    return set_value(*out, "policies", json_pack("[s]", "response-wrapping"));
}

enum err token_lookup(struct call *c)
{
    json_auto_t *t = NULL;
    char issued[TIME_TEXT], expiry[TIME_TEXT];
    uint64_t expires = 0;
    const uint64_t now = clock_wall_s(clock_system());
    TRY(select_token(c));
    if (selects_counted(c)) {
        t = json_incref(c->counted);
        expires = c->token->expires_s;
    } else {
        TRY(check_known(c, find_any(c->api->store, c->subject, &t, &expires)));
    }
    return call_data(c, json_pack("{ss ss ss sO sO? sb sb sI sI sI sI sI ss ss? sI ss ss sO* sO*}",
                                  "id", selected_text(c), "accessor", c->subject, "display_name",
                                  text_of(t, "display_name"), "policies",
                                  json_object_get(t, "policies"), "meta",
                                  json_object_get(t, "meta"), "renewable", flag_of(t, "renewable"),
                                  "orphan", json_object_get(t, "ancestors") == NULL, "ttl",
                                  (json_int_t)(expires > now ? expires - now : 0), "creation_ttl",
                                  (json_int_t)number_of(t, "ttl"), "explicit_max_ttl",
                                  (json_int_t)number_of(t, "explicit_max_ttl"), "period",
                                  (json_int_t)number_of(t, "period"), "creation_time",
                                  (json_int_t)number_of(t, "created"), "issue_time",
                                  time_text(number_of(t, "created"), issued), "expire_time",
                                  expires == 0 ? NULL : time_text(expires, expiry), "num_uses",
                                  (json_int_t)number_of(t, "num_uses"), "type", type_of(t),
                                  "entity_id", "", "bound_cidrs", json_object_get(t, "bound_cidrs"),
                                  "path", json_object_get(t, "path")));
}

static json_t *capabilities_at(const struct token *t, const char *path)
{
    if (path[0] == '/') {
        path++;
    }
    const unsigned set =
        acl_capabilities(&t->acl, path, path[0] != '\0' && path[strlen(path) - 1] == '/');
    if (t->root || set == 0) {
        return json_pack("[s]", t->root ? "root" : "deny");
    }
    json_t *names = json_array();
    for (unsigned bit = 0; acl_capability_name(bit) != NULL; bit++) {
        size_t at = 0; /* Vault sorts the names */
        while (at < json_array_size(names) &&
               strcmp(text_at(names, at), acl_capability_name(bit)) < 0) {
            at++;
        }
        if ((set & 1u << bit) != 0) {
            (void)json_array_insert_new(names, at, json_string(acl_capability_name(bit)));
        }
    }
    return names;
}

static enum err report_capabilities(struct call *c, const struct token *t, const json_t *paths)
{
    json_auto_t *data = json_object();
    if (json_array_size(paths) == 0 || json_array_size(paths) > LIMIT_CAPABILITY_PATHS) {
        return call_fail(c, 400, "paths must have 1 to %u elements", LIMIT_CAPABILITY_PATHS);
    }
    for (size_t i = 0; i < json_array_size(paths); i++) {
        TRY(set_value(data, text_at(paths, i), capabilities_at(t, text_at(paths, i))));
    }
    if (json_array_size(paths) == 1) {
        TRY(set_value(data, "capabilities", capabilities_at(t, text_at(paths, 0))));
    }
    return call_flat_data(c, json_incref(data));
}

enum err token_capabilities(struct call *c)
{
    json_auto_t *request = json_object();
    struct cached *loaded = NULL;
    TRY(settings_apply(c, c->route->settings, c->body, request));
    TRY(select_token(c));
    if (selects_counted(c)) {
        return report_capabilities(c, c->token, json_object_get(request, "paths"));
    }
    enum err e = token_load(c->api->store, c->subject, &loaded);
    if (e == ERR_OK) {
        e = report_capabilities(c, (struct token *)loaded, json_object_get(request, "paths"));
    }
    if (loaded != NULL) {
        drop_token(loaded);
    }
    return check_known(c, e);
}

/* Returns the path of the login method that issued a token, or "". */
static const char *login_path_of(const json_t *record)
{
    const char *type = strchr(text_of(record, "role_space"), '/');
    if (is_set(record, "method") || type == NULL) {
        return text_of(record, "method");
    }
    return type + 1;
}

/* Applies the role as it is now. Returns ERR_NOTFOUND if it is gone or has lost a policy. */
static enum err follow_role(struct call *c, json_t *record, uint64_t *lease_s)
{
    json_auto_t *method = NULL;
    json_auto_t *role = NULL;
    json_auto_t *resolved = NULL;
    char name[RECORD_NAME];
    TRY(method_get(c->api->store, login_path_of(record), RINGKEEP_LINEARIZABLE, &method));
    TRY(document_name(record, text_of(json_object_get(record, "meta"), "role"), name));
    TRY(store_read(c->api->store,
                   &(struct ringkeep_record){ text_of(record, "role_space"), name, 0 },
                   RINGKEEP_LINEARIZABLE, &role));
    const json_t *held = json_object_get(record, "policies"),
                 *granted = json_object_get(role, "token_policies");
    TRY(policies_resolve(c, granted, &resolved));
    for (size_t i = 0; i < json_array_size(held); i++) {
        const char *policy = text_at(held, i);
        const bool implied =
            strcmp(policy, "default") == 0 && !flag_of(role, "token_no_default_policy");
        REQUIRE(implied || list_has(granted, policy) || list_has(resolved, policy), ERR_NOTFOUND);
    }
    for (size_t i = 0; i < json_array_size(granted); i++) {
        if (!list_has(held, text_at(granted, i)) && !list_has(held, text_at(resolved, i))) {
            call_warn(c, "the role's new policy \"%s\" applies only after a new login",
                      text_at(granted, i));
        }
    }
    return lifetime_follow_role(record, role, method, lease_s);
}

static enum err renew_once(struct call *c)
{
    json_auto_t *request = json_object();
    json_auto_t *record = NULL;
    struct ringkeep_record r = { SPACE_TOKEN, c->subject, 0 };
    uint64_t expires = 0;
    TRY(settings_apply(c, c->route->settings, c->body, request));
    TRY(check_known(c, read_valid(c->api->store, &r, RINGKEEP_LINEARIZABLE, &record, &expires)));
    if (!flag_of(record, "renewable")) {
        return call_fail(c, 400, "lease is not renewable");
    }
    uint64_t lease = number_of(record, "ttl");
    enum err e = ERR_OK;
    if (is_set(record, "role_space")) {
        e = follow_role(c, record, &lease);
    }
    if (e == ERR_NOTFOUND) {
        TRY(call_fail(c, 400, "the token's role was deleted or has lost a policy: log in again"));
    } else {
        TRY(e);
    }
    if (number_of(request, "increment") != 0) {
        lease = number_of(request, "increment");
    }
    const uint64_t before = number_of(record, "expires");
    TRY(lifetime_extend(record, clock_wall_s(clock_system()), &lease));
    if (lease == 0) {
        return call_fail(c, 400, "the token is past the max TTL: log in again");
    }
    if (number_of(record, "expires") != before) {
        TRY(store_write(c->api->store, &r, record));
    }
    return call_auth(c, auth_of(c, record, selected_text(c), lease));
}

enum err token_renew(struct call *c)
{
    TRY(select_token(c));
    return store_retry(c, renew_once);
}

enum err token_revoke(struct call *c)
{
    TRY(select_token(c));
    TRY(store_delete(c->api->store, SPACE_TOKEN, c->subject));
    return wrapped_revoke(c->api->store, c->subject);
}

static bool is_of_method(const void *path, const json_t *record)
{
    return strcmp(login_path_of(record), path) == 0;
}

enum err token_revoke_logins(struct gateway_mount *m, const char *type)
{
    json_auto_t *names = json_array();
    TRY(credential_find(m, SPACE_TOKEN, NULL, is_of_method, type, names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        TRY(store_delete(m, SPACE_TOKEN, text_at(names, i)));
    }
    return ERR_OK;
}

enum err token_list(struct call *c)
{
    json_auto_t *names = json_array();
    TRY(store_names(c->api->store, SPACE_TOKEN, names));
    return call_list(c, names);
}

enum err token_tidy(struct call *c)
{
    return auth_tidy(c->api->store);
}
