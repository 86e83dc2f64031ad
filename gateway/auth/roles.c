/* SPDX-License-Identifier: Apache-2.0 */
/* What the roles of all login methods share: their names, and the settings of their tokens.
 *
 * Names ignore case, and a new role's is stored in lower case. Releases up to 0.5.0 stored any
 * spelling, even several of one name, so an exact match wins. */
#include <ctype.h>
#include <strings.h>

#include "client/named/transit_name.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/lifetime.h"
#include "gateway/auth/networks.h"

static enum err read_exact(struct call *c, unsigned kind, const char *name, json_t **out)
{
    TRY(document_get(c, kind, name, out));
    return set_value(*out, "name", json_string(name));
}

/* Collects the stored names that differ from `name` only in case. */
static enum err other_spellings(struct call *c, unsigned kind, const char *name, json_t *out)
{
    TRY(document_names(c, kind, out));
    for (size_t i = json_array_size(out); i-- > 0;) {
        if (strcasecmp(text_at(out, i), name) != 0 || strcmp(text_at(out, i), name) == 0) {
            (void)json_array_remove(out, i);
        }
    }
    return ERR_OK;
}

enum err role_load(struct call *c, unsigned kind, const char *name, json_t **out)
{
    json_auto_t *others = json_array();
    const enum err e = read_exact(c, kind, name, out);
    if (e != ERR_NOTFOUND || !named_is_transit_name(name)) {
        return e;
    }
    TRY(other_spellings(c, kind, name, others));
    if (json_array_size(others) > 1) {
        return call_fail(c, 400,
                         "the roles \"%s\" and \"%s\" differ only in case: give an exact name",
                         text_at(others, 0), text_at(others, 1));
    }
    return read_exact(c, kind, text_at(others, 0), out);
}

/* The request was authorized as it was spelled. A rule for the stored spelling restricts it too. */
static enum err respell(struct call *c, const char *name)
{
    if (c->token != NULL && !c->token->root && strcmp(name, c->argument[0]) != 0) {
        const char *asked = c->request->path + strlen(API_PREFIX);
        size_t start = strlen("auth/") + strlen(c->login_path) + 1;
        start += strcspn(asked + start, "/") + 1;
        json_auto_t *path =
            json_sprintf("%.*s%s%s", (int)start, asked, name, asked + start + strlen(name));
        REQUIRE(path != NULL, ERR_NOMEM);
        const unsigned stored =
            acl_capabilities(&c->token->acl, text_or_empty(path), c->route->capability == ACL_LIST);
        if (stored != 0) {
            c->capabilities &= stored;
        }
        if (!route_is_allowed(c->route, c->capabilities)) {
            return call_fail(c, 403,
                             "permission denied: the token's policies do not allow this at %s",
                             text_or_empty(path));
        }
    }
    memcpy(c->argument[0], name, strlen(name) + 1);
    return ERR_OK;
}

enum err role_select(struct call *c, unsigned kind, json_t **out)
{
    char lower[RECORD_NAME] = "";
    const enum err e = role_load(c, kind, c->argument[0], out);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return respell(c, text_of(*out, "name"));
    }
    for (size_t i = 0; c->argument[0][i] != '\0'; i++) {
        lower[i] = (char)tolower((unsigned char)c->argument[0][i]);
    }
    return respell(c, lower);
}

enum err role_select_for_change(struct call *c, unsigned kind)
{
    json_auto_t *role = NULL;
    json_auto_t *others = json_array();
    const enum err e = role_select(c, kind, &role);
    if (e != ERR_VERSION) { /* a later release's role can be deleted */
        TRY(e);
    } else if (document_get(c, kind, c->argument[0], &role) != ERR_VERSION) {
        return e;
    }
    if (role != NULL) {
        TRY(other_spellings(c, kind, c->argument[0], others));
    }
    for (size_t i = 0; i < json_array_size(others); i++) {
        call_remark(c, "the role \"%s\" differs only in case; it is separate, and stays as it is",
                    text_at(others, i));
    }
    return ERR_OK;
}

enum err role_check_networks(struct call *c, const json_t *document, const char *field)
{
    if (networks_are_valid(json_object_get(document, field))) {
        return ERR_OK;
    }
    return call_fail(c, 400, "%s must be at most %u addresses or CIDR blocks, such as 10.0.0.0/8",
                     field, LIMIT_GATEWAY_NETWORKS);
}

enum err role_check_address(struct call *c,
                            const json_t *document,
                            const char *field,
                            unsigned status)
{
    if (networks_allow(json_object_get(document, field), c->request->address)) {
        return ERR_OK;
    }
    json_auto_t *source = networks_of_address(c->request->address);
    return call_fail(c, status, "permission denied: the source address %s is outside %s",
                     text_at(source, 0), field);
}

/* Here every method takes the older name of each token_ field. OpenBao lacks these. */
static void warn_of_older_names(struct call *c)
{
    static const struct {
        unsigned kind;
        const char *name;
    } rows[] = {
        { DOCUMENT_APPROLE, "token_ttl" },      { DOCUMENT_APPROLE, "token_max_ttl" },
        { DOCUMENT_APPROLE, "token_num_uses" }, { DOCUMENT_APPROLE, "token_bound_cidrs" },
        { DOCUMENT_CERT, "token_num_uses" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *older = rows[i].name + strlen("token_");
        if (rows[i].kind == c->route->variant && json_object_get(c->body, rows[i].name) == NULL &&
            (is_set(c->body, older) || number_of(c->body, older) != 0)) {
            call_remark(c, "%s was honored, but OpenBao ignores it: write %s", older, rows[i].name);
        }
    }
    if (c->route->variant == DOCUMENT_CERT && json_object_get(c->body, "lease") != NULL &&
        json_object_get(c->body, "token_ttl") == NULL && json_object_get(c->body, "ttl") == NULL) {
        call_remark(c, "an empty lease was ignored; to clear token_ttl, set it to 0");
    }
}

enum err role_check(struct call *c, const json_t *role)
{
    json_auto_t *resolved = NULL;
    const json_t *policies = json_object_get(role, "token_policies");
    const uint64_t longest = lifetime_maximum(c->method);
    if (list_has(policies, "root")) {
        return call_fail(c, 400, "a login cannot grant the root policy");
    }
    warn_of_older_names(c);
    TRY(policies_resolve(c, policies, &resolved));
    TRY(role_check_networks(c, role, "token_bound_cidrs"));
    if (flag_of(role, "token_strictly_bind_ip") && is_set(role, "token_bound_cidrs")) {
        return call_fail(c, 400, "give token_strictly_bind_ip or token_bound_cidrs, not both");
    }
    if (token_is_batch(role) &&
        number_of(role, "token_period") + number_of(role, "token_num_uses") != 0) {
        return call_fail(c, 400, "a batch token cannot have token_period or token_num_uses");
    }
    if (number_of(role, "token_max_ttl") > longest || number_of(role, "token_period") > longest) {
        call_remark(c, "tokens get at most %llu seconds: raise max_lease_ttl at sys/auth/%s/tune",
                    (unsigned long long)longest, c->login_path);
    }
    return ERR_OK;
}
