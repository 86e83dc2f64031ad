/* SPDX-License-Identifier: Apache-2.0 */
/* AppRole: a login with a role's id and one of its secret ids. A secret id names the role's
 * `instance`, so it does not work for a later role of the same name. */
#include "base/clock.h"
#include "base/parse.h"
#include "base/random.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/lifetime.h"
#include "gateway/auth/networks.h"
#include "gateway/auth/quotas.h"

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

bool approle_needs_secret(const json_t *role)
{
    return json_object_get(role, "bind_secret_id") != json_false();
}

enum err approle_check(struct call *c, json_t *role)
{
    TRY(role_check_networks(c, role, "secret_id_bound_cidrs"));
    if (!approle_needs_secret(role) && !is_set(role, "secret_id_bound_cidrs") &&
        !is_set(role, "token_bound_cidrs")) {
        return call_fail(
            c, 400,
            "a role without bind_secret_id needs secret_id_bound_cidrs or token_bound_cidrs");
    }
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
    TRY(role_select(c, DOCUMENT_APPROLE, role));
    if (*role != NULL) {
        return ERR_OK;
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

/* Parses "a=b,c=d". */
static json_t *pairs_from(const char *text)
{
    json_auto_t *pairs = json_object();
    char *copy = strdup(text), *rest = copy;
    bool good = copy != NULL;
    while (good && rest != NULL) {
        char *key = NULL, *value = NULL;
        good = setting_split(strsep(&rest, ","), &key, &value) && key[0] != '\0' &&
               value[0] != '\0' && set_value(pairs, key, json_string(value)) == ERR_OK;
    }
    free(copy);
    if (!good) {
        return NULL;
    }
    return json_incref(pairs);
}

static enum err read_metadata(struct call *c, const char *text, json_t **out)
{
    *out = json_loads(text[0] == '\0' || strcmp(text, "null") == 0 ? "{}" : text,
                      JSON_REJECT_DUPLICATES, NULL);
    if (*out == NULL && text[0] != '{') {
        *out = pairs_from(text);
    }
    bool valid = json_is_object(*out);
    for (void *at = json_object_iter(*out); at != NULL; at = json_object_iter_next(*out, at)) {
        valid = valid && json_string_value(json_object_iter_value(at)) != NULL;
    }
    if (valid) {
        return ERR_OK;
    }
    return call_fail(c, 400, "metadata must be the text of a JSON object of strings, or a=b,c=d");
}

/* -- finding secret ids ----------------------------------------------------------------- */

struct secret_id {
    struct buf text; /* what is hashed, with a final NUL */
    struct ringkeep_record record;
    json_t *value, *role;
};

static void secret_id_drop(struct secret_id *s)
{
    buf_drop(&s->text);
    json_decref(s->value);
    json_decref(s->role);
}
#define SECRET_ID_SCOPED __attribute__((cleanup(secret_id_drop))) struct secret_id

static struct bytes given_secret(const struct call *c)
{
    return without_space(bytes_of_text(text_of(c->body, "secret_id")));
}

static enum err read_subject(struct call *c, struct secret_id *s)
{
    s->record = (struct ringkeep_record){ SPACE_SECRET_ID, c->subject, 0 };
    return store_read(c->api->store, &s->record, RINGKEEP_LINEARIZABLE, &s->value);
}

static enum err read_salted(struct call *c, const char *salt, struct secret_id *s)
{
    uint8_t hash[DIGEST_SIZE];
    const struct bytes given = given_secret(c);
    buf_clear(&s->text);
    TRY(buf_append(&s->text, bytes_of_text(salt), LIMIT_GATEWAY_SMALL_BODY));
    TRY(buf_append(&s->text, given, LIMIT_GATEWAY_SMALL_BODY));
    TRY(buf_append(&s->text, bytes_of("", 1), LIMIT_GATEWAY_SMALL_BODY));
    const char *text = (const char *)s->text.data;
    REQUIRE(salt[0] != '\0' || credential_has_form(text), ERR_NOTFOUND);
    credential_hash(text, hash, c->subject);
    TRY(read_subject(c, s));
    REQUIRE(credential_matches(s->value, text), ERR_NOTFOUND);
    return ERR_OK;
}

/* A custom id may be weak, and several roles may have it. It is hashed after its role's `instance`,
 * which the API never shows, so that its accessor does not help to guess it. */
static enum err read_custom(struct call *c, struct secret_id *s)
{
    return read_salted(c, text_of(s->role, "instance"), s);
}

/* Reads the secret id of s->role that the request names, even if it has expired. */
static enum err read_requested(struct call *c, unsigned by, struct secret_id *s)
{
    if (by == BY_ACCESSOR) {
        TRY(credential_select(c, "secret_id_accessor", BY_ACCESSOR));
        TRY(read_subject(c, s));
        REQUIRE(belongs_to(s->value, s->role), ERR_NOTFOUND);
        return ERR_OK;
    }
    if (given_secret(c).size == 0) {
        return call_fail(c, 400, "secret_id is missing or invalid");
    }
    const enum err e = read_salted(c, "", s);
    if (e == ERR_NOTFOUND || (e == ERR_OK && !belongs_to(s->value, s->role))) {
        return read_custom(c, s);
    }
    return e;
}

/* -- managing secret ids ---------------------------------------------------------------- */

/* Also checked at each login, since the role may have been narrowed. */
static enum err check_within_role(struct call *c, const json_t *secret, const json_t *role)
{
    static const char *const fields[][2] = { { "cidr_list", "secret_id_bound_cidrs" },
                                             { "token_bound_cidrs", "token_bound_cidrs" } };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        TRY(role_check_networks(c, secret, fields[i][0]));
        if (!networks_cover(json_object_get(role, fields[i][1]),
                            json_object_get(secret, fields[i][0]))) {
            return call_fail(c, 400, "the secret id's %s must be a subset of the role's %s",
                             fields[i][0], fields[i][1]);
        }
    }
    return ERR_OK;
}

static enum err compose(struct call *c, const json_t *role, json_t **secret)
{
    json_auto_t *request = json_object();
    json_auto_t *metadata = NULL;
    const json_int_t now = (json_int_t)clock_wall_s(clock_system()),
                     longest = (json_int_t)lifetime_maximum(c->method);
    json_int_t ttl = 0, uses = 0;
    TRY(settings_apply(c, c->route->settings, c->body, request));
    TRY(read_metadata(c, text_of(request, "metadata"), &metadata));
    if (!approle_needs_secret(role)) {
        return call_fail(c, 400, "role %s takes no secret ids: set its bind_secret_id",
                         c->argument[0]);
    }
    TRY(check_within_role(c, request, role));
    TRY(choose_limit(c, request, "ttl", number_of(role, "secret_id_ttl"), &ttl));
    TRY(choose_limit(c, request, "num_uses", number_of(role, "secret_id_num_uses"), &uses));
    if (ttl > longest) {
        ttl = longest;
        call_warn(c, "the TTL was shortened to the max_lease_ttl of sys/auth/%s/tune",
                  c->login_path);
    }
    *secret = json_pack("{ss ss sI sI sI sI sO sO* sO*}", "role", c->argument[0], "owner",
                        text_of(role, "instance"), "uses", uses, "expires",
                        ttl == 0 ? 0 : now + ttl, "created", now, "ttl", ttl, "meta", metadata,
                        "cidr_list", json_object_get(request, "cidr_list"), "token_bound_cidrs",
                        json_object_get(request, "token_bound_cidrs"));
    return method_bind(c, *secret);
}

static enum err answer_created(struct call *c, const json_t *secret, const char *text)
{
    c->issued_space = SPACE_SECRET_ID;
    return call_data(c, json_pack("{ss ss sO sO}", "secret_id", text, "secret_id_accessor",
                                  c->subject, "secret_id_ttl", json_object_get(secret, "ttl"),
                                  "secret_id_num_uses", json_object_get(secret, "uses")));
}

static enum err explain_full(struct call *c, enum err e)
{
    if (e != ERR_FULL) {
        return e;
    }
    return call_fail(c, 429,
                     "the role has too many secret ids (its limit is %u), or the keyring is full: "
                     "reuse them, or shorten their TTL",
                     LIMIT_GATEWAY_CREDENTIALS);
}

enum err approle_secret_create(struct call *c)
{
    CREDENTIAL_SCOPED id = { 0 };
    SECRET_ID_SCOPED s = { .value = NULL };
    TRY(role_in_path(c, &s.role));
    TRY(compose(c, s.role, &s.value));
    TRY(explain_full(c, credential_issue(c->api->store, SPACE_SECRET_ID, s.value, &id)));
    memcpy(c->subject, id.accessor, ACCESSOR_TEXT);
    return answer_created(c, s.value, id.text);
}

static enum err create_custom_once(struct call *c)
{
    struct gateway_mount *m = c->api->store;
    SECRET_ID_SCOPED s = { .value = NULL };
    json_auto_t *secret = NULL;
    TRY(role_in_path(c, &s.role));
    TRY(compose(c, s.role, &secret));
    const enum err e = read_requested(c, BY_SECRET, &s);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        if (!credential_has_expired(s.value)) {
            return call_fail(c, 400, "the role already has this secret id: destroy it first");
        }
        TRY((enum err)ringkeep_record_delete(m->client, m->keyring_id, &s.record));
    }
    TRY(role_id_claim(c, s.role));
    const char *text = (const char *)s.text.data;
    TRY(explain_full(c, credential_store(m, SPACE_SECRET_ID, secret, text, c->subject)));
    return answer_created(c, secret, text_of(c->body, "secret_id"));
}

enum err approle_secret_create_custom(struct call *c)
{
    return store_retry(c, create_custom_once);
}

static bool is_of_role(const void *role, const json_t *secret)
{
    return belongs_to(secret, role);
}

enum err approle_secret_list(struct call *c)
{
    json_auto_t *role = NULL;
    json_auto_t *names = json_array();
    TRY(role_in_path(c, &role));
    TRY(credential_find(c->api->store, SPACE_SECRET_ID, text_of(role, "instance"), is_of_role, role,
                        names));
    return call_list(c, names);
}

enum err approle_secret_read(struct call *c)
{
    SECRET_ID_SCOPED s = { .value = NULL };
    char created[TIME_TEXT], updated[TIME_TEXT], expiry[TIME_TEXT];
    TRY(role_in_path(c, &s.role));
    const enum err e = read_requested(c, c->route->variant, &s);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (e == ERR_NOTFOUND || credential_has_expired(s.value)) {
        if (c->route->variant != BY_ACCESSOR) {
            return ERR_OK;
        }
        /* Terraform recognizes an expired secret id by these words. */
        return call_fail(c, 404, "failed to find accessor entry %s", c->subject);
    }
    const uint64_t expires = number_of(s.value, "expires");
    json_auto_t *defaults = json_pack("{s{} s[] s[] sI}", "meta", "cidr_list", "token_bound_cidrs",
                                      "used", (json_int_t)number_of(s.value, "created"));
    REQUIRE(json_object_update_missing(s.value, defaults) == 0, ERR_NOMEM);
    return call_data(
        c, json_pack("{ss sI sI ss ss ss sO sO sO}", "secret_id_accessor", c->subject,
                     "secret_id_num_uses", (json_int_t)number_of(s.value, "uses"), "secret_id_ttl",
                     (json_int_t)number_of(s.value, "ttl"), "creation_time",
                     time_text(number_of(s.value, "created"), created), "last_updated_time",
                     time_text(number_of(s.value, "used"), updated), "expiration_time",
                     expires == 0 ? "0001-01-01T00:00:00Z" : time_text(expires, expiry), "metadata",
                     json_object_get(s.value, "meta"), "cidr_list",
                     json_object_get(s.value, "cidr_list"), "token_bound_cidrs",
                     json_object_get(s.value, "token_bound_cidrs")));
}

enum err approle_secret_destroy(struct call *c)
{
    SECRET_ID_SCOPED s = { .value = NULL };
    TRY(role_in_path(c, &s.role));
    const enum err e = read_requested(c, c->route->variant, &s);
    if (e == ERR_NOTFOUND) {
        return call_fail(c, 400, "role %s has no such secret id", c->argument[0]);
    }
    TRY(e);
    return store_delete(c->api->store, SPACE_SECRET_ID, c->subject);
}

/* -- logging in ------------------------------------------------------------------------- */

/* A generated secret id names its role. */
static enum err identify_by_secret(struct call *c, struct secret_id *s)
{
    TRY(read_salted(c, "", s));
    TRY(approle_role_of(c->api->store, s->value, &s->role));
    REQUIRE(strcmp(text_of(s->value, "scope"), text_of(c->method, "scope")) == 0 &&
                role_id_matches(s->role, text_of(c->body, "role_id")) &&
                approle_needs_secret(s->role),
            ERR_NOTFOUND);
    return ERR_OK;
}

/* Leaves s->value NULL if the role needs no secret id. */
static enum err identify(struct call *c, struct secret_id *s)
{
    const enum err e = identify_by_secret(c, s);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    json_decref(s->value);
    s->value = NULL;
    TRY(role_id_find(c, text_of(c->body, "role_id"), &s->role));
    if (approle_needs_secret(s->role)) {
        TRY(read_custom(c, s));
        REQUIRE(!credential_has_expired(s->value), ERR_NOTFOUND);
    }
    return ERR_OK;
}

/* Spends a use of the secret id before issuing the token, so that concurrent logins cannot exceed
 * the limit. */
static enum err log_in_once(struct call *c)
{
    SECRET_ID_SCOPED s = { .value = NULL };
    TRY(identify(c, &s));
    TRY(role_check_address(c, s.role, "secret_id_bound_cidrs", 400));
    if (s.value == NULL) {
        json_auto_t *source = networks_of_address(c->request->address);
        return token_grant(c, s.role, text_at(source, 0), NULL);
    }
    TRY(role_check_address(c, s.value, "cidr_list", 400));
    TRY(check_within_role(c, s.value, s.role));
    if (is_set(s.value, "token_bound_cidrs")) {
        TRY(set_value(s.role, "token_bound_cidrs",
                      json_incref(json_object_get(s.value, "token_bound_cidrs"))));
    }
    TRY(quotas_admit_login(c, s.role)); /* a refusal must not spend a use */
    TRY(set_number(s.value, "used", clock_wall_s(clock_system())));
    TRY(credential_spend(c->api->store, &s.record, s.value, "uses"));
    return token_grant(c, s.role, c->subject, json_object_get(s.value, "meta"));
}

enum err approle_login(struct call *c)
{
    const enum err e = store_retry(c, log_in_once);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "invalid role or secret ID");
}
