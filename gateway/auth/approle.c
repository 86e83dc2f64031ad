/* SPDX-License-Identifier: Apache-2.0 */
/* AppRole: a login with a role's id and one of its secret ids. A secret id names the role's
 * `instance`, so it does not work for a later role of the same name. */
#include "base/clock.h"
#include "base/random.h"
#include "gateway/auth/auth.h"

static enum err ensure_id(json_t *role, const char *name)
{
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    random_fill(random_system(), id, sizeof(id));
    if (text_of(role, name)[0] != '\0') {
        return ERR_OK;
    }
    return set_value(role, name, json_string(hex_from(bytes_of(id, ID_SIZE), hex)));
}

enum err approle_check(struct call *c, json_t *role)
{
    (void)c;
    TRY(ensure_id(role, "instance"));
    return ensure_id(role, "role_id");
}

static bool belongs_to(const json_t *secret, const json_t *role)
{
    return strcmp(text_of(secret, "owner"), text_of(role, "instance")) == 0;
}

enum err approle_role_of(struct gateway_mount *m, const json_t *secret, json_t **role)
{
    char name[RECORD_NAME];
    TRY(document_name(secret, text_of(secret, "role"), name));
    TRY(store_read(m, &(struct ringkeep_record){ document_space(DOCUMENT_APPROLE), name, 0 },
                   RINGKEEP_LINEARIZABLE, role));
    REQUIRE(belongs_to(secret, *role) && !credential_has_expired(secret), ERR_NOTFOUND);
    return ERR_OK;
}

static enum err role_in_path(struct call *c, json_t **role)
{
    const enum err e = document_get(c, DOCUMENT_APPROLE, c->argument[0], role);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 404, "role %s does not exist", c->argument[0]);
}

enum err approle_role_id(struct call *c)
{
    json_auto_t *role = NULL;
    TRY(role_in_path(c, &role));
    return call_data(c, json_pack("{ss}", "role_id", text_of(role, "role_id")));
}

enum err approle_set_role_id(struct call *c)
{
    json_auto_t *role = NULL;
    if (json_object_size(c->body) != 1 || !is_set(c->body, "role_id")) {
        return call_fail(c, 400, "this path takes role_id and no other field");
    }
    TRY(role_in_path(c, &role));
    return document_write(c);
}

/* Reads a limit of a new secret id, which may be lower than its role's. */
static enum err choose_limit(
    struct call *c, const json_t *request, const char *name, uint64_t limit, json_int_t *out)
{
    const uint64_t wanted = number_of(request, name);
    *out = (json_int_t)(wanted == 0 ? limit : wanted);
    if (limit != 0 && wanted > limit) {
        return call_fail(c, 400, "%s exceeds the role's secret_id_%s", name, name);
    }
    return ERR_OK;
}

static enum err read_metadata(struct call *c, const char *text, json_t **out)
{
    *out = json_loads(text[0] == '\0' || strcmp(text, "null") == 0 ? "{}" : text,
                      JSON_REJECT_DUPLICATES, NULL);
    bool valid = json_is_object(*out);
    for (void *at = json_object_iter(*out); at != NULL; at = json_object_iter_next(*out, at)) {
        valid = valid && json_string_value(json_object_iter_value(at)) != NULL;
    }
    if (valid) {
        return ERR_OK;
    }
    return call_fail(c, 400, "metadata must be the text of a JSON object of strings");
}

enum err approle_secret_create(struct call *c)
{
    static const struct setting settings[] = {
        { "metadata", SETTING_TEXT, NULL },
        { "ttl", SETTING_DURATION, NULL },
        { "num_uses", SETTING_NUMBER, NULL },
        { 0 },
    };
    CREDENTIAL_SCOPED id = { 0 };
    json_auto_t *request = json_object();
    json_auto_t *role = NULL;
    json_auto_t *metadata = NULL;
    const json_int_t now = (json_int_t)clock_wall_s(clock_system());
    json_int_t ttl = 0, uses = 0;
    TRY(settings_apply(c, settings, c->body, request));
    TRY(read_metadata(c, text_of(request, "metadata"), &metadata));
    TRY(role_in_path(c, &role));
    TRY(choose_limit(c, request, "ttl", number_of(role, "secret_id_ttl"), &ttl));
    TRY(choose_limit(c, request, "num_uses", number_of(role, "secret_id_num_uses"), &uses));
    json_auto_t *secret =
        json_pack("{ss ss sI sI sI sI sO}", "role", c->argument[0], "owner",
                  text_of(role, "instance"), "uses", uses, "expires", ttl == 0 ? 0 : now + ttl,
                  "created", now, "ttl", ttl, "meta", metadata);
    TRY(method_bind(c, secret));
    TRY(credential_issue(c->api->store, SPACE_SECRET_ID, secret, &id));
    memcpy(c->subject, id.accessor, ACCESSOR_TEXT);
    return call_data(c, json_pack("{ss ss sI sI}", "secret_id", id.text, "secret_id_accessor",
                                  id.accessor, "secret_id_ttl", ttl, "secret_id_num_uses", uses));
}

static enum err find_secret(struct call *c,
                            const json_t *role,
                            const char *accessor,
                            unsigned flags)
{
    json_auto_t *secret = NULL;
    TRY(store_read(c->api->store, &(struct ringkeep_record){ SPACE_SECRET_ID, accessor, 0 }, flags,
                   &secret));
    REQUIRE(belongs_to(secret, role), ERR_NOTFOUND);
    return ERR_OK;
}

enum err approle_secret_list(struct call *c)
{
    json_auto_t *role = NULL;
    json_auto_t *names = json_array();
    TRY(role_in_path(c, &role));
    TRY(store_names(c->api->store, SPACE_SECRET_ID, names));
    for (size_t i = json_array_size(names); i-- > 0;) {
        const enum err e = find_secret(c, role, text_at(names, i), 0);
        if (e != ERR_NOTFOUND || json_array_remove(names, i) != 0) {
            TRY(e);
        }
    }
    return call_list(c, names);
}

enum err approle_secret_read(struct call *c)
{
    const enum credential_naming by = (enum credential_naming)c->route->variant;
    json_auto_t *role = NULL;
    json_auto_t *secret = NULL;
    char created[TIME_TEXT], expiry[TIME_TEXT];
    const char *field = by == BY_ACCESSOR ? "secret_id_accessor" : "secret_id";
    TRY(credential_select(c, field, by));
    TRY(role_in_path(c, &role));
    const enum err e =
        store_read(c->api->store, &(struct ringkeep_record){ SPACE_SECRET_ID, c->subject, 0 },
                   RINGKEEP_LINEARIZABLE, &secret);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (e == ERR_NOTFOUND || !belongs_to(secret, role) || credential_has_expired(secret)) {
        /* Terraform recognizes an expired secret id by these words. */
        if (by != BY_ACCESSOR) {
            return ERR_OK;
        }
        return call_fail(c, 404, "failed to find accessor entry %s", c->subject);
    }
    const uint64_t expires = number_of(secret, "expires");
    json_t *metadata = json_object_get(secret, "meta");
    return call_data(
        c, json_pack("{ss sI sI ss ss so s[] s[]}", "secret_id_accessor", c->subject,
                     "secret_id_num_uses", (json_int_t)number_of(secret, "uses"), "secret_id_ttl",
                     (json_int_t)number_of(secret, "ttl"), "creation_time",
                     time_text(number_of(secret, "created"), created), "expiration_time",
                     expires == 0 ? "0001-01-01T00:00:00Z" : time_text(expires, expiry), "metadata",
                     metadata == NULL ? json_object() : json_incref(metadata), "cidr_list",
                     "token_bound_cidrs"));
}

enum err approle_secret_destroy(struct call *c)
{
    const enum credential_naming by = (enum credential_naming)c->route->variant;
    json_auto_t *role = NULL;
    const char *field = by == BY_ACCESSOR ? "secret_id_accessor" : "secret_id";
    TRY(credential_select(c, field, by));
    TRY(role_in_path(c, &role));
    const enum err e = find_secret(c, role, c->subject, RINGKEEP_LINEARIZABLE);
    if (e == ERR_NOTFOUND) {
        TRY(call_fail(c, 400, "role %s has no such secret id", c->argument[0]));
    } else {
        TRY(e);
    }
    return store_delete(c->api->store, SPACE_SECRET_ID, c->subject);
}

/* Spends a use of the secret id with a conditional write before issuing the token, so that
 * concurrent logins cannot exceed the limit. */
static enum err log_in_once(struct call *c)
{
    struct gateway_mount *m = c->api->store;
    json_auto_t *secret = NULL;
    json_auto_t *role = NULL;
    struct ringkeep_record r = { SPACE_SECRET_ID, c->subject, 0 };
    TRY(store_read(m, &r, RINGKEEP_LINEARIZABLE, &secret));
    TRY(approle_role_of(m, secret, &role));
    if (strcmp(text_of(secret, "scope"), text_of(c->method, "scope")) != 0 ||
        !credential_matches(secret, text_of(c->body, "secret_id")) ||
        !secret_equal(bytes_of_text(text_of(role, "role_id")),
                      bytes_of_text(text_of(c->body, "role_id")))) {
        return ERR_NOTFOUND;
    }
    const uint64_t uses = number_of(secret, "uses");
    if (uses == 1) {
        TRY((enum err)ringkeep_record_delete(m->client, m->keyring_id, &r));
    } else if (uses > 1) {
        TRY(set_number(secret, "uses", uses - 1));
        TRY(store_write(m, &r, secret));
    }
    return token_grant(c, text_of(secret, "role"), role, c->subject,
                       json_object_get(secret, "meta"));
}

enum err approle_login(struct call *c)
{
    enum err e = ERR_NOTFOUND;
    if (credential_select(c, "secret_id", BY_SECRET) == ERR_OK) {
        e = store_retry(c, log_in_once);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "invalid role or secret ID");
}
