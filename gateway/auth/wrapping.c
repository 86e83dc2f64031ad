/* SPDX-License-Identifier: Apache-2.0 */
/* Response wrapping: the header X-Vault-Wrap-TTL, and the routes below sys/wrapping. */
#include <inttypes.h>

#include "base/log.h"
#include "base/parse.h"
#include "gateway/auth/wrapped.h"

enum err wrapping_read_header(struct call *c)
{
    const char *ttl = http_header(c->request, "x-vault-wrap-ttl");
    if (ttl == NULL || ttl[0] == '\0') {
        return ERR_OK;
    }
    if (!duration_parse(ttl, &c->wrap_ttl_s) || c->wrap_ttl_s > LIMIT_GATEWAY_TOKEN_MAX_S) {
        return call_fail(c, 400,
                         "X-Vault-Wrap-TTL must be a duration such as 5m, or up to %u seconds",
                         LIMIT_GATEWAY_TOKEN_MAX_S);
    }
    const char *format = http_header(c->request, "x-vault-wrap-format");
    if (c->wrap_ttl_s != 0 && format != NULL && strcmp(format, "jwt") == 0) {
        return call_fail(c, 400, "wrapping tokens cannot be JWTs: omit X-Vault-Wrap-Format");
    }
    return ERR_OK;
}

static enum err explain(struct call *c, enum err e)
{
    if (e == ERR_TOO_LARGE) {
        return call_fail(c, 413, "a wrapped response has at most %u bytes: request less",
                         LIMIT_WRAPPED_RESPONSE);
    }
    if (e == ERR_FULL) {
        return call_fail(c, 429,
                         "the caller has too many wrapped responses (its limit is %u), or the "
                         "keyring is full: unwrap them, or "
                         "shorten their TTL",
                         LIMIT_GATEWAY_CREDENTIALS);
    }
    if (e == ERR_NOTFOUND) {
        return call_fail(c, 400, "wrapping token is not valid or does not exist");
    }
    return e;
}

/* `enclosed` is the accessor of a credential in the response, or NULL. */
static enum err answer(struct call *c,
                       const json_t *record,
                       const struct credential *token,
                       const char *enclosed)
{
    char created[TIME_TEXT];
    return call_wrap_info(
        c, json_pack("{ss ss sO ss sO ss*}", "token", token->text, "accessor", token->accessor,
                     "ttl", json_object_get(record, "ttl"), "creation_time",
                     time_text(number_of(record, "created"), created), "creation_path",
                     json_object_get(record, "path"), "wrapped_accessor", enclosed));
}

/* A login's response counts against its role, like those of the role's tokens. */
static enum err find_share(const struct call *c, uint64_t *share)
{
    json_auto_t *token = NULL;
    if (c->token != NULL) {
        *share = c->token->share;
        return ERR_OK;
    }
    TRY(store_read(c->api->store, &(struct ringkeep_record){ SPACE_TOKEN, c->subject, 0 },
                   RINGKEEP_LINEARIZABLE, &token));
    *share = credential_share(text_of(token, "owner"));
    return ERR_OK;
}

static enum err wrap(struct call *c)
{
    CREDENTIAL_SCOPED token = { 0 };
    uint64_t share = 0;
    const char *path = c->request->path + strlen(API_PREFIX);
    const bool lacks_slash = c->route->capability == ACL_LIST && path[strlen(path) - 1] != '/';
    REQUIRE(!c->out.failed, ERR_NOMEM);
    TRY(find_share(c, &share));
    json_auto_t *record = json_pack(
        "{so sI ss+ si}", "owner", json_sprintf("wrapped:%" PRIx64, share), "ttl",
        (json_int_t)c->wrap_ttl_s, "path", path, lacks_slash ? "/" : "", "status", (int)c->status);
    TRY(wrapped_issue(c->api->store, record, buf_bytes(&c->out.text), &token));
    if (c->subject[0] == '\0') {
        memcpy(c->subject, token.accessor, ACCESSOR_TEXT);
    }
    return answer(c, record, &token, c->issued_space == NULL ? NULL : c->subject);
}

void wrapping_apply(void *call)
{
    struct call *c = call;
    const enum err e = wrap(c);
    c->wrap_ttl_s = 0;
    if (e == ERR_OK) {
        return;
    }
    c->status = 0; /* so that the error also replaces the results of a failed batch */
    call_conclude(c, explain(c, e), "the response could not be wrapped");
    if (c->issued_space != NULL &&
        store_delete(c->api->store, c->issued_space, c->subject) != ERR_OK) {
        log_warn("cannot revoke the undelivered credential with the accessor %s", c->subject);
    }
}

enum err wrapping_wrap(struct call *c)
{
    const char *object = strchr((const char *)c->request->body, '{');
    if (c->wrap_ttl_s == 0) {
        return call_fail(c, 400, "this path requires the header X-Vault-Wrap-TTL");
    }
    call_begin_data(c);
    writer_text(&c->out, object == NULL ? "null" : object);
    call_end_data(c);
    return ERR_OK;
}

/* Finds the wrapping token in the body, or else in the header. */
static enum err find(struct call *c, struct wrapped *w, const char **token)
{
    const char *given = json_string_value(json_object_get(c->body, "token"));
    uint8_t hash[DIGEST_SIZE];
    if (given == NULL) {
        given = c->token_text;
    }
    if (given == NULL) { /* a malformed token is invalid, not missing */
        given = http_header(c->request, "x-vault-token");
    }
    *token = given == NULL ? "" : given;
    if (**token == '\0') {
        return call_fail(c, 403, "permission denied: the wrapping token is missing");
    }
    REQUIRE(credential_has_form(*token), ERR_NOTFOUND);
    credential_hash(*token, hash, c->subject);
    TRY(wrapped_find(c->api->store, c->subject, w));
    REQUIRE(credential_matches(w->record, *token), ERR_NOTFOUND);
    return ERR_OK;
}

enum err wrapping_lookup(struct call *c)
{
    WRAPPED_SCOPED w = { 0 };
    const char *token = NULL;
    char created[TIME_TEXT];
    c->wrap_ttl_s = 0; /* a caller without a login must not fill the keyring */
    TRY(explain(c, find(c, &w, &token)));
    return call_data(c,
                     json_pack("{sO ss sO}", "creation_ttl", json_object_get(w.record, "ttl"),
                               "creation_time", time_text(number_of(w.record, "created"), created),
                               "creation_path", json_object_get(w.record, "path")));
}

/* Stores the new token before it spends the old one, so that a refusal loses nothing. */
static enum err replace(struct call *c, const struct wrapped *w, struct bytes response)
{
    CREDENTIAL_SCOPED token = { 0 };
    json_auto_t *record = json_copy(w->record);
    if ((c->route->flags & ROUTE_UNWRAPS) != 0) {
        TRY(set_value(record, "path", json_string("sys/wrapping/unwrap")));
        TRY(set_number(record, "ttl", c->wrap_ttl_s));
    } else if (c->wrap_ttl_s != 0 && c->wrap_ttl_s < number_of(record, "ttl")) {
        TRY(set_number(record, "ttl", c->wrap_ttl_s));
    }
    c->wrap_ttl_s = 0;
    TRY(wrapped_issue(c->api->store, record, response, &token));
    const enum err e = wrapped_spend(c->api->store, w);
    if (e != ERR_OK) {
        TRY(wrapped_revoke(c->api->store, token.accessor));
        credential_release(record);
        return e;
    }
    return answer(c, record, &token, NULL);
}

static enum err redeem(struct call *c, bool wraps_again)
{
    WRAPPED_SCOPED w = { 0 };
    BUF_SCOPED response = { 0 };
    const char *token = NULL;
    TRY(find(c, &w, &token));
    if (c->token == NULL && (c->token_text == NULL || strcmp(token, c->token_text) != 0)) {
        return call_fail(c, 403,
                         "permission denied: send the wrapping token, or a valid token of your "
                         "own, in X-Vault-Token");
    }
    TRY(wrapped_decrypt(&w, token, &response));
    if (wraps_again) {
        return replace(c, &w, buf_bytes(&response));
    }
    TRY(wrapped_spend(c->api->store, &w));
    c->status = (unsigned)number_of(w.record, "status");
    writer_bytes(&c->out, buf_bytes(&response));
    return ERR_OK;
}

enum err wrapping_unwrap(struct call *c)
{
    return explain(c, redeem(c, c->wrap_ttl_s != 0));
}

enum err wrapping_rewrap(struct call *c)
{
    return explain(c, redeem(c, true));
}
