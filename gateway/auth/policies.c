/* SPDX-License-Identifier: Apache-2.0 */
/* Policy names. Vault ignores their case, but a keyring may hold policies that differ only in case.
 * A name therefore gets its stored spelling when a token is issued. Afterwards, a policy in other
 * letters can only deny, so that neither an upgrade nor a deletion gives a token its rights. */
#include <ctype.h>
#include <strings.h>

#include "base/clock.h"
#include "client/named/record.h"
#include "client/named/transit_name.h"
#include "gateway/auth/auth.h"

/* The policy `default` until one is stored. */
#define INITIAL_DEFAULT                                                                            \
    "path \"sys/wrapping/wrap\" { capabilities = [\"update\"] }\n"                                 \
    "path \"sys/wrapping/unwrap\" { capabilities = [\"update\"] }\n"

/* The stored policies whose names equal a given one if case is ignored. */
struct spellings {
    bool exact;
    size_t others;
    const char *other;
};

static struct spellings spellings_of(const json_t *stored, const char *name)
{
    struct spellings s = { .other = "" };
    for (size_t i = 0; i < json_array_size(stored); i++) {
        if (strcmp(text_at(stored, i), name) == 0) {
            s.exact = true;
        } else if (strcasecmp(text_at(stored, i), name) == 0 &&
                   strcmp(text_at(stored, i), "root") != 0) {
            s.others++;
            s.other = text_at(stored, i);
        }
    }
    return s;
}

static bool is_built_in(const char *name)
{
    return strcmp(name, "root") == 0 || strcmp(name, "default") == 0;
}

static void warn_of_collision(struct call *c, const char *name, const char *other)
{
    call_warn(
        c, "the policies \"%s\" and \"%s\" differ only in case; unlike in Vault, they are separate",
        name, other);
}

void policies_report_collisions(struct call *c, const json_t *stored)
{
    json_auto_t *seen = json_object();
    for (size_t i = 0; i < json_array_size(stored); i++) {
        const char *name = text_at(stored, i);
        char lower[RECORD_NAME] = "";
        for (size_t at = 0; at < RINGKEEP_NAME_MAX && name[at] != '\0'; at++) {
            lower[at] = (char)tolower((unsigned char)name[at]);
        }
        if (is_set(seen, lower)) {
            warn_of_collision(c, text_of(seen, lower), name);
        }
        (void)json_object_set(seen, lower, json_array_get(stored, i));
    }
}

static const char *resolve(struct call *c, const json_t *stored, const char *name)
{
    const struct spellings s = spellings_of(stored, name);
    if (s.exact || is_built_in(name)) {
        if (s.others > 0) {
            warn_of_collision(c, name, s.other);
        }
    } else if (s.others == 1) {
        return s.other;
    } else if (s.others == 0) {
        if (!c->dry_run) { /* which has not stored the policies either */
            call_warn(c, "Policy \"%s\" does not exist", name);
        }
    } else {
        call_warn(c,
                  "\"%s\" matches %zu policies that differ only in case, so only their deny rules "
                  "apply: use an exact name, such as \"%s\"",
                  name, s.others, s.other);
    }
    return name;
}

static bool all_exist(struct gateway_mount *m, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct ringkeep_record r = { SPACE_POLICY, text_at(names, i), 0 };
        if (!is_built_in(r.name) &&
            ringkeep_record_get(m->client, m->keyring_id, &r, 0, NULL) != ERR_OK) {
            return false;
        }
    }
    return true;
}

enum err policies_resolve(struct call *c, const json_t *names, json_t **out)
{
    json_auto_t *stored = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        if (i >= LIMIT_GATEWAY_POLICIES || !named_is_transit_name(text_at(names, i))) {
            return call_fail(c, 400, "policies must be at most %u valid names",
                             LIMIT_GATEWAY_POLICIES);
        }
    }
    /* Logins and renewals are frequent, and do not list all policies only to report collisions. */
    const bool frequent = (c->route->flags & (ROUTE_PUBLIC | ROUTE_ANY_TOKEN)) != 0;
    const bool lists = json_array_size(names) > 0 && !(frequent && all_exist(c->api->store, names));
    if (lists) {
        TRY(store_names(c->api->store, SPACE_POLICY, stored));
    }
    *out = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name;
        if (lists) {
            name = resolve(c, stored, text_at(names, i));
        } else {
            name = text_at(names, i);
        }
        REQUIRE(json_array_append_new(*out, json_string(name)) == 0, ERR_NOMEM);
    }
    return ERR_OK;
}

static enum err add_rules(struct gateway_mount *m,
                          const char *name,
                          bool only_denials,
                          struct acl *acl)
{
    json_auto_t *policy = NULL;
    struct acl_error error = { 0 };
    const unsigned flags =
        strcmp(name, "default") == 0 ? RECORD_LOCAL : 0; /* it is never missing */
    const enum err e =
        store_read(m, &(struct ringkeep_record){ SPACE_POLICY, name, 0 }, flags, &policy);
    /* ERR_BAD_CONTENT means that a public object has the name, which must not disable tokens. */
    REQUIRE(e != ERR_BAD_CONTENT, ERR_NOTFOUND);
    TRY(e);
    return (only_denials ? acl_add_denials : acl_add)(acl, text_of(policy, "policy"), &error);
}

enum err policies_load(struct gateway_mount *m, const char *name, struct acl *acl)
{
    const bool is_default = strcmp(name, "default") == 0;
    acl->has_default = acl->has_default || is_default;
    acl->now_s = clock_wall_s(clock_system());
    enum err e = add_rules(m, name, false, acl);
    if (e == ERR_NOTFOUND && is_default) {
        return acl_add(acl, INITIAL_DEFAULT, &(struct acl_error){ 0 });
    }
    if (e != ERR_NOTFOUND || is_built_in(name)) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    json_auto_t *stored = json_array();
    TRY(store_names_below(m, SPACE_POLICY, "", 0, stored));
    for (size_t i = 0; i < json_array_size(stored); i++) {
        const char *other = text_at(stored, i);
        if (strcasecmp(other, name) == 0) {
            e = add_rules(m, other, true, acl);
        } else {
            e = ERR_OK;
        }
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    return ERR_OK;
}

static enum err list_mounts(const struct api *api, json_t *mounts)
{
    json_auto_t *methods = json_array();
    TRY(store_names_below(api->store, SPACE_MOUNT, "auth/", RINGKEEP_LINEARIZABLE, methods));
    for (size_t i = 0; i < json_array_size(methods); i++) {
        REQUIRE(json_array_append_new(mounts, json_sprintf("auth/%s", text_at(methods, i))) == 0,
                ERR_NOMEM);
    }
    for (size_t i = 0; i < api->gateway->config->transit_mounts; i++) {
        const char *name = api->gateway->mounts[i].config->name;
        REQUIRE(json_array_append_new(mounts, json_string(name)) == 0, ERR_NOMEM);
    }
    return ERR_OK;
}

static enum err judge(struct call *c, const char *policy)
{
    json_auto_t *mounts = json_array();
    json_auto_t *warnings = json_array();
    struct acl_error error;
    TRY(list_mounts(c->api, mounts));
    if (acl_judge(policy, mounts, warnings, &error) != ERR_OK) {
        return call_fail(c, 400, "invalid policy: line %u: %s", error.line, error.why);
    }
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        call_warn(c, "%s", text_at(warnings, i));
    }
    return ERR_OK;
}

enum err policies_check(struct call *c, json_t *document)
{
    const char *name = c->argument[0];
    json_auto_t *stored = json_pack("[s]", "default");
    TRY(store_names(c->api->store, SPACE_POLICY, stored));
    const struct spellings s = spellings_of(stored, name);
    if (strcasecmp(name, "root") == 0 && !s.exact) {
        return call_fail(c, 400, "the root policy cannot be changed");
    }
    if (strcasecmp(name, "default") == 0 && !s.exact) {
        return call_fail(c, 400, "write the default policy's name in lower case");
    }
    if (s.others > 0) {
        warn_of_collision(c, name, s.other);
    }
    return judge(c, text_of(document, "policy"));
}

enum err policies_select(struct call *c)
{
    json_auto_t *stored = json_array();
    TRY(store_names(c->api->store, SPACE_POLICY, stored));
    const char *name = resolve(c, stored, c->argument[0]),
               *asked = c->request->path + strlen(API_PREFIX);
    json_auto_t *path = json_sprintf("%.*s%s", (int)(strlen(asked) - strlen(name)), asked, name);
    REQUIRE(path != NULL, ERR_NOMEM);
    const struct acl_decision d = acl_decide(&c->token->acl, text_or_empty(path), false);
    if (c->token->root || ((d.capabilities & ACL_READ) != 0 &&
                           (d.constraints == NULL || d.constraints == c->constraints))) {
        memmove(c->argument[0], name, strlen(name));
    }
    return ERR_OK;
}

enum err policies_built_in(struct call *c, json_t **document)
{
    const char *name = c->argument[0];
    /* The gateway's own commands send no token, and need to know what is stored. */
    if (!is_built_in(name) || c->token_text == NULL) {
        return call_not_found(c);
    }
    *document = json_pack("{ss ss}", "name", name, "policy",
                          strcmp(name, "root") == 0 ? "" : INITIAL_DEFAULT);
    REQUIRE(*document != NULL, ERR_NOMEM);
    return ERR_OK;
}

/* A deletion needs the exact name. Otherwise, repeating it could delete a second policy. */
enum err policies_check_deletion(struct call *c)
{
    json_auto_t *stored = json_array();
    TRY(store_names(c->api->store, SPACE_POLICY, stored));
    const struct spellings s = spellings_of(stored, c->argument[0]);
    if (s.others > 0 && !s.exact) {
        return call_fail(c, 400, "the policy is stored as \"%s\": delete it by that name", s.other);
    }
    if (s.others == 1) {
        call_warn(c, "new tokens that name \"%s\" now get the policy \"%s\"", c->argument[0],
                  s.other);
    }
    return ERR_OK;
}
