/* SPDX-License-Identifier: Apache-2.0 */
/* Fetched keys are stored in the keyring, so that every gateway has them while the issuer is down,
 * even after a restart. A process remembers only when it last made each request. */
#include "gateway/auth/issuer.h"

#include <pthread.h>

#include "base/clock.h"
#include "base/log.h"

#define WELL_KNOWN "/.well-known/openid-configuration"
#define SOURCE_TEXT (2 * DIGEST_SIZE + 1)

enum err issuer_config(struct call *c, unsigned kind, json_t **out)
{
    const enum err e = document_get(c, kind, CONFIG_NAME, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "auth/%s/config has not been written", c->login_path);
}

enum err issuer_role(struct call *c, const char *name, json_t **out)
{
    const enum err e = role_load(c, c->route->variant, name, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "role '%.64s' does not exist", name);
}

enum err issuer_check_ca(struct call *c, const json_t *config, const char *field)
{
    const char *pem = text_of(config, field);
    if (pem[0] == '\0' ||
        (public_has_certificate(bytes_of_text(pem)) && strstr(pem, "PRIVATE KEY") == NULL)) {
        return ERR_OK;
    }
    return call_fail(c, 400, "%s must contain PEM certificates, and no private key", field);
}

enum err issuer_given_keys(struct call *c,
                           const json_t *config,
                           const char *pem_field,
                           struct jwt_keys *keys)
{
    const char *why = "";
    const json_t *pems = json_object_get(config, pem_field);
    const struct bytes set = bytes_of_text(text_of(config, "jwks"));
    enum err e = ERR_OK;
    if (set.size != 0) {
        e = jwt_keys_add_jwks(keys, set, &why);
    }
    for (size_t i = 0; e == ERR_OK && i < json_array_size(pems); i++) {
        e = jwt_keys_add_pem(keys, bytes_of_text(text_at(pems, i)), &why);
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return call_fail(c, 400, "%s", why);
}

/* -- pacing ----------------------------------------------------------------------------- */

enum reason { FOR_AGE, FOR_UNKNOWN_KEY, FOR_REVIEW };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t finished = PTHREAD_COND_INITIALIZER;
static struct endpoint {
    char source[SOURCE_TEXT];
    unsigned running, completed;
    bool failing;
    uint64_t due_ms, quiet_until_ms; /* of the next refresh, and the next log line */
    uint64_t paced_ms; /* when the requests so far would have ended at the allowed pace */
} endpoints[2 * LIMIT_LOGIN_METHODS];

/* Identifies a login method's URL together with its CAs. */
static void source_of(const struct call *c,
                      const char *url,
                      const char *ca_pem,
                      char out[SOURCE_TEXT])
{
    const struct bytes parts[] = { bytes_of(c->login_path, strlen(c->login_path) + 1),
                                   bytes_of(url, strlen(url) + 1), bytes_of_text(ca_pem) };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(parts, sizeof(parts) / sizeof(parts[0]), hash);
    (void)hex_from(bytes_of(hash, sizeof(hash)), out);
}

/* Finds an endpoint, or reuses the idle one with the oldest request. There are fewer threads than
 * endpoints, so one is idle. */
static struct endpoint *find_endpoint(const char source[SOURCE_TEXT])
{
    struct endpoint *oldest = endpoints;
    for (size_t i = 0; i < sizeof(endpoints) / sizeof(endpoints[0]); i++) {
        struct endpoint *e = &endpoints[i];
        if (strcmp(e->source, source) == 0) {
            return e;
        }
        if (e->running == 0 && (oldest->running > 0 || e->due_ms < oldest->due_ms)) {
            oldest = e;
        }
    }
    *oldest = (struct endpoint){ .running = 0 };
    memcpy(oldest->source, source, SOURCE_TEXT);
    return oldest;
}

/* Returns the endpoint if the caller may make a request. If keys are being fetched, it waits for
 * them instead, since they may withdraw one; but it does not wait for an issuer that is failing. */
static struct endpoint *begin_request(const char source[SOURCE_TEXT], enum reason reason)
{
    const uint64_t now = clock_boot_ms(clock_system());
    (void)pthread_mutex_lock(&lock);
    struct endpoint *e = find_endpoint(source);
    const unsigned seen = e->completed;
    bool allowed = e->running == 0;
    if (reason == FOR_REVIEW) {
        allowed = allowed || !e->failing;
    } else if (reason == FOR_AGE) {
        allowed = allowed && now >= e->due_ms;
    } else {
        allowed =
            allowed && e->paced_ms < now + (uint64_t)LIMIT_ISSUER_BURST * LIMIT_ISSUER_PACE_MS;
    }
    while (reason != FOR_REVIEW && e->running > 0 && !e->failing && e->completed == seen) {
        (void)pthread_cond_wait(&finished, &lock);
    }
    if (allowed) {
        e->running++;
        e->due_ms = now + LIMIT_ISSUER_REFRESH_MS;
        e->paced_ms = (e->paced_ms > now ? e->paced_ms : now) + LIMIT_ISSUER_PACE_MS;
    }
    (void)pthread_mutex_unlock(&lock);
    return allowed ? e : NULL;
}

static void end_request(
    const struct call *c, struct endpoint *e, bool failing, const char *what, const char *problem)
{
    const uint64_t now = clock_boot_ms(clock_system());
    (void)pthread_mutex_lock(&lock);
    const bool logs = problem[0] != '\0' && now >= e->quiet_until_ms;
    if (logs) {
        e->quiet_until_ms = now + LIMIT_ISSUER_REFRESH_MS;
    }
    e->running--;
    e->completed++;
    e->failing = failing;
    (void)pthread_cond_broadcast(&finished);
    (void)pthread_mutex_unlock(&lock);
    if (logs) {
        log_warn("auth/%s: cannot get %s: %s", c->login_path, what, problem);
    }
}

json_t *issuer_request(struct call *c, struct fetch *f)
{
    char source[SOURCE_TEXT];
    source_of(c, f->url, f->ca_pem, source);
    struct endpoint *e = begin_request(source, FOR_REVIEW);
    if (e == NULL) {
        return NULL;
    }
    json_t *result = fetch_json(f);
    end_request(c, e, f->status == 0, "a TokenReview", f->problem);
    return result;
}

/* -- fetching --------------------------------------------------------------------------- */

/* The stored keys of a login method. */
struct key_set {
    char name[RECORD_NAME], source[SOURCE_TEXT];
    uint64_t revision;
    json_t *value; /* NULL if they are missing, too old, or from another source */
    bool requested;
    char problem[FETCH_PROBLEM];
};

static void key_set_drop(struct key_set *s)
{
    json_decref(s->value);
}
#define KEY_SET_SCOPED __attribute__((cleanup(key_set_drop))) struct key_set

static bool is_older(const json_t *keys, uint64_t age_s)
{
    return number_of(keys, "fetched") + age_s <= clock_wall_s(clock_system());
}

static enum err load(struct call *c, const struct issuer *from, struct key_set *s)
{
    json_auto_t *stored = NULL;
    source_of(c, from->url, from->ca_pem, s->source);
    TRY(document_name(c->method, text_of(c->method, "type"), s->name));
    struct ringkeep_record r = { SPACE_ISSUER_KEYS, s->name, 0 };
    const enum err e = store_read(c->api->store, &r, RINGKEEP_LINEARIZABLE, &stored);
    const bool usable =
        strcmp(text_of(stored, "source"), s->source) == 0 && !is_older(stored, LIMIT_ISSUER_KEEP_S);
    json_decref(s->value);
    if (usable) {
        s->value = json_incref(stored);
    } else {
        s->value = NULL;
    }
    s->revision = r.revision;
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err fail(struct key_set *s, const char *problem)
{
    (void)snprintf(s->problem, sizeof(s->problem), "%s", problem);
    return ERR_UNREACHABLE;
}

static enum err get(const struct issuer *from, const char *url, struct key_set *s, json_t **out)
{
    struct fetch f = { .url = url,
                       .ca_pem = from->ca_pem,
                       .bearer = from->bearer,
                       .with_system_cas = from->with_system_cas };
    *out = fetch_json(&f);
    if (*out != NULL) {
        return ERR_OK;
    }
    return fail(s, f.problem);
}

/* Returns an issuer's URL without the well-known path or a final slash. */
static struct bytes base_of(const char *url)
{
    const char *suffix = strstr(url, WELL_KNOWN);
    const size_t size = suffix == NULL ? strlen(url) : (size_t)(suffix - url);
    return bytes_of(url, size > 0 && url[size - 1] == '/' ? size - 1 : size);
}

static enum err discover(const struct issuer *from, struct key_set *s, json_t **provider)
{
    const struct bytes base = base_of(from->url);
    json_auto_t *url = json_sprintf("%.*s" WELL_KNOWN, (int)base.size, from->url);
    TRY(get(from, text_or_empty(url), s, provider));
    if (!bytes_equal(base, base_of(text_of(*provider, "issuer")))) {
        return fail(s, "the discovery document names another issuer: use that URL, or jwks_url");
    }
    if (strncmp(text_of(*provider, "jwks_uri"), from->url, strlen("https")) == 0) {
        return ERR_OK;
    }
    return fail(s, "the discovery document's jwks_uri is missing or has another scheme");
}

/* Keeps only the public numbers, since certificate chains would not fit into a record. */
static enum err add_key(const json_t *published, json_t *keys)
{
    static const char *const members[] = { "kty", "use", "n", "e", "crv", "x", "y", NULL };
    json_auto_t *key = json_object();
    if (strcmp(text_of(published, "use"), "enc") == 0) {
        return ERR_OK;
    }
    for (size_t i = 0; members[i] != NULL; i++) {
        json_t *value = json_object_get(published, members[i]);
        if (value != NULL) {
            TRY(set_value(key, members[i], json_incref(value)));
        }
    }
    REQUIRE(json_array_append(keys, key) == 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err check_size(const json_t *keys, struct key_set *s)
{
    const size_t count = json_array_size(keys), size = json_dumpb(keys, NULL, 0, JSON_COMPACT);
    if (count <= LIMIT_JWT_KEYS && size <= LIMIT_JWT_KEY_SET) {
        return ERR_OK;
    }
    (void)snprintf(s->problem, sizeof(s->problem),
                   "the key set has too many keys: %zu in %zu bytes, and the limit is %u in %u",
                   count, size, LIMIT_JWT_KEYS, LIMIT_JWT_KEY_SET);
    return ERR_UNREACHABLE;
}

static enum err download(const struct issuer *from, struct key_set *s, json_t **out)
{
    json_auto_t *provider = NULL;
    json_auto_t *response = NULL;
    if (from->discovers) {
        TRY(discover(from, s, &provider));
    }
    const char *url = from->discovers ? text_of(provider, "jwks_uri") : from->url;
    TRY(get(from, url, s, &response));
    const json_t *published = json_object_get(response, "keys");
    if (!json_is_array(published)) {
        return fail(s, "the response is not a key set");
    }
    *out = json_pack("{ss ss sI s[]}", "source", s->source, "issuer", text_of(provider, "issuer"),
                     "fetched", (json_int_t)clock_wall_s(clock_system()), "keys");
    for (size_t i = 0; i < json_array_size(published); i++) {
        TRY(add_key(json_array_get(published, i), json_object_get(*out, "keys")));
    }
    REQUIRE(*out != NULL, ERR_NOMEM);
    return check_size(json_object_get(*out, "keys"), s);
}

static enum err save(struct call *c, struct key_set *s, json_t *fresh)
{
    const bool current =
        json_equal(json_object_get(s->value, "keys"), json_object_get(fresh, "keys")) &&
        strcmp(text_of(s->value, "issuer"), text_of(fresh, "issuer")) == 0 &&
        !is_older(s->value, LIMIT_ISSUER_REWRITE_S);
    json_decref(s->value);
    s->value = json_incref(fresh);
    return current
               ? ERR_OK
               : store_write(c->api->store,
                             &(struct ringkeep_record){ SPACE_ISSUER_KEYS, s->name, s->revision },
                             fresh);
}

/* Loads the stored keys, and replaces them if a request is allowed and succeeds. */
static enum err refresh(struct call *c,
                        const struct issuer *from,
                        struct key_set *s,
                        enum reason reason)
{
    json_auto_t *fresh = NULL;
    source_of(c, from->url, from->ca_pem, s->source);
    struct endpoint *endpoint = NULL;
    if (!from->down) {
        endpoint = begin_request(s->source, reason);
    }
    const enum err loaded = load(c, from, s);
    if (endpoint == NULL) {
        return loaded;
    }
    s->requested = true;
    enum err e = loaded;
    if (loaded == ERR_OK) {
        e = download(from, s, &fresh);
    }
    enum err saved = ERR_OK;
    if (e == ERR_OK) {
        saved = save(c, s, fresh);
    }
    if (saved != ERR_OK && saved != ERR_CONFLICT) { /* in a conflict, another gateway stored them */
        log_warn("auth/%s: cannot store the issuer's keys: %s", c->login_path, err_text(saved));
    }
    end_request(c, endpoint, e != ERR_OK, "the issuer's keys", s->problem);
    return loaded;
}

static bool open_keys(json_t *set, struct jwt_keys *keys)
{
    struct writer w = { 0 };
    const char *why = "";
    writer_json(&w, json_incref(set));
    const bool usable = !w.failed && jwt_keys_add_jwks(keys, buf_bytes(&w.text), &why) == ERR_OK;
    buf_drop(&w.text);
    return usable;
}

enum err issuer_fetch(struct call *c, const struct issuer *from, bool required)
{
    KEY_SET_SCOPED s = { .value = NULL };
    JWT_KEYS_SCOPED keys = { .count = 0 };
    json_auto_t *fresh = NULL;
    TRY(load(c, from, &s));
    enum err e = download(from, &s, &fresh);
    if (e == ERR_OK && !open_keys(fresh, &keys)) {
        e = fail(&s, "the key set has no RSA, EC or Ed25519 signing key");
    }
    if (e != ERR_UNREACHABLE) {
        if (e != ERR_OK || c->dry_run) {
            return e;
        }
        return save(c, &s, fresh);
    }
    if (required) {
        return call_fail(c, 400, "cannot get the keys from %s: %s",
                         from->discovers ? "oidc_discovery_url" : "jwks_url", s.problem);
    }
    call_warn(c, "cannot get the issuer's keys yet: %s", s.problem);
    return ERR_OK;
}

void issuer_refresh(struct call *c, const struct issuer *from)
{
    KEY_SET_SCOPED s = { .value = NULL };
    (void)refresh(c, from, &s, FOR_AGE);
}

/* -- verifying -------------------------------------------------------------------------- */

static enum err verify(const struct jwt_keys *keys,
                       const struct issuer *from,
                       const char *discovered,
                       const char *token,
                       json_t **claims,
                       const char **why)
{
    const char *name = from->name[0] == '\0' ? discovered : from->name;
    return jwt_verify_within(keys, bytes_of_text(token), name[0] == '\0' ? NULL : name,
                             clock_wall_s(clock_system()), from->leeway, claims, why);
}

static enum err verify_fetched(
    json_t *set, const struct issuer *from, const char *token, json_t **claims, const char **why)
{
    JWT_KEYS_SCOPED keys = { .count = 0 };
    (void)open_keys(set, &keys); /* an issuer may withdraw all of its keys */
    return verify(&keys, from, text_of(set, "issuer"), token, claims, why);
}

enum err issuer_verify(struct call *c,
                       const struct issuer *from,
                       const struct jwt_keys *given,
                       const char *token,
                       json_t **claims)
{
    KEY_SET_SCOPED s = { .value = NULL };
    const char *why = "";
    if (given->count > 0) {
        if (verify(given, from, "", token, claims, &why) == ERR_OK) {
            return ERR_OK;
        }
        return call_fail(c, 400, "%s", why);
    }
    TRY(refresh(c, from, &s, FOR_AGE));
    enum err e = verify_fetched(s.value, from, token, claims, &why);
    if (e == ERR_SIGNATURE_INVALID && !s.requested) {
        TRY(refresh(c, from, &s, FOR_UNKNOWN_KEY));
        e = verify_fetched(s.value, from, token, claims, &why);
    }
    if (e == ERR_SIGNATURE_INVALID && s.value == NULL) {
        return call_fail(c, 503, "cannot get the issuer's keys; the gateway's log has the cause");
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return call_fail(c, 400, "%s", why);
}
