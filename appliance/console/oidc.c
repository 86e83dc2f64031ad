/* SPDX-License-Identifier: Apache-2.0 */
/* OpenID Connect sign-in by the authorization code flow with PKCE (RFC 7636).
 *
 * The member stores nothing for a sign-in in progress. The browser tab keeps a random `flow`, from
 * which the member derives the state, the nonce and the code verifier with a key of its own. */
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>

#include "appliance/console/internal.h"
#include "appliance/limits.h"
#include "base/crypt/base64.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "base/text.h"
#include "http/fetch.h"
#include "http/jwt.h"

#define FLOW_SIZE 32u /* size in bytes: a u64 start time, then random bytes */
#define DERIVED BASE64_SIZE(DIGEST_SIZE)
#define MAX_SECRET_SIZE 4096u
#define MAX_TEXT_SIZE ((size_t)4 * LIMIT_CONSOLE_BODY)
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

struct flow {
    char state[DERIVED], nonce[DERIVED], verifier[DERIVED];
};

/* Derives the flow's values and checks its age. The flow's start time can be trusted only once the
 * caller has matched the derived state, which proves that this member issued the flow. */
static enum err read_flow(const struct console_task *t, struct flow *out)
{
    char *const values[] = { out->state, out->nonce, out->verifier };
    uint8_t input[FLOW_SIZE + 1], mac[DIGEST_SIZE];
    TRY(hex_to(console_text(t->in, "flow"), input, FLOW_SIZE));
    for (size_t i = 0; i < COUNT(values); i++) {
        input[FLOW_SIZE] = (uint8_t)i;
        TRY(crypt_hmac_sha256(secret_bytes(&t->c->flow_key), bytes_of(input, sizeof input), mac));
        (void)base64url_from(bytes_of(mac, sizeof mac), values[i]);
    }
    REQUIRE(clock_wall_s(t->c->a->clock) - get_u64(input) <= LIMIT_CONSOLE_LINK_S, ERR_TIMEOUT);
    return ERR_OK;
}

enum err console_oidc_secret(const struct settings_console *s, struct buf *out)
{
    const char *why = "";
    struct stat st;
    if (s->secret_file[0] == '\0') {
        return ERR_OK;
    }
    FD_SCOPED fd = open(s->secret_file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return syserr("open %s", s->secret_file);
    }
    if (!file_is_private(&st) || buf_read(out, fd, MAX_SECRET_SIZE) != ERR_OK) {
        return ERR_CONFIG;
    }
    TRY(text_clean(out, MAX_SECRET_SIZE, &why));
    while (out->size > 0 && isspace(out->data[out->size - 1])) {
        out->data[--out->size] = '\0';
    }
    REQUIRE(out->size > 0, ERR_CONFIG);
    return ERR_OK;
}

/* -- requests to the provider ------------------------------------------------------------------ */

struct part {
    const char *literal, *value;
};

static enum err append_escaped(struct buf *out, const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        char escaped[4];
        (void)snprintf(escaped, sizeof escaped, "%%%02X", *at);
        const bool plain = isalnum(*at) || strchr("-._~", *at) != NULL;
        const struct bytes encoded = plain ? bytes_of(at, 1) : bytes_of(escaped, 3);
        TRY(buf_append(out, encoded, MAX_TEXT_SIZE));
    }
    return ERR_OK;
}

/* Appends each literal, and each value percent-encoded. */
static enum err compose(struct buf *out, const struct part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        TRY(buf_append(out, bytes_of_text(parts[i].literal), MAX_TEXT_SIZE));
        TRY(append_escaped(out, parts[i].value));
    }
    return ERR_OK;
}

/* Fetches `url` with curl. `options` is a curl configuration, sent on stdin to hide its secrets. */
static void fetch(struct console_task *t, const char *url, struct bytes options, console_cb next)
{
    json_t *arguments = fetch_arguments(t->c->a->settings->console.ca, LIMIT_OIDC_S);
    json_auto_t *target = json_pack("[s s]", "--url", url);
    (void)json_array_extend(arguments, target);
    console_run(t, FETCH_PROGRAM, arguments, options, next);
}

/* Checks that curl returned a JSON object. If not, fails the task and returns false. */
static bool was_fetched(struct console_task *t, const json_t *result, const char *what)
{
    char text[LIMIT_ERROR_TEXT];
    const char *output = (const char *)t->output.data;
    const char *cause = "the response is not JSON";
    if (strncmp(output, "curl: ", strlen("curl: ")) == 0) {
        cause = output;
    }
    if (t->succeeded && json_is_object(result)) {
        return true;
    }
    (void)snprintf(
        text, sizeof text,
        "cannot get the OpenID provider's %s: %.*s; check [console] oidc_issuer and oidc_ca", what,
        (int)strcspn(cause, "\n"), cause);
    console_fail(t, ERR_UNREACHABLE, NULL, text);
    return false;
}

/* -- redirecting the browser to the provider -- */

static enum err authorization_url(struct console_task *t, struct buf *out)
{
    const struct settings *s = t->c->a->settings;
    const char *endpoint = console_text(t->c->provider, "authorization_endpoint");
    uint8_t random[FLOW_SIZE], hash[DIGEST_SIZE];
    char hex[2 * FLOW_SIZE + 1], challenge[DERIVED], redirect_uri[CONSOLE_PATH];
    struct flow f;
    TRY(crypt_random(random, sizeof random));
    put_u64(random, clock_wall_s(t->c->a->clock));
    console_put(t->in, "flow", json_string(hex_from(bytes_of(random, FLOW_SIZE), hex)));
    TRY(read_flow(t, &f));
    const struct bytes verifier = bytes_of_text(f.verifier);
    digest_sha256(&verifier, 1, hash);
    console_url(s, redirect_uri);
    const struct part parts[] = {
        { endpoint, "" },
        { strchr(endpoint, '?') == NULL ? "?" : "&", "" },
        { "response_type=code&scope=",
          strcmp(s->console.claim, "sub") == 0 ? "openid" : "openid email profile" },
        { "&client_id=", s->console.client_id },
        { "&redirect_uri=", redirect_uri },
        { "&state=", f.state },
        { "&nonce=", f.nonce },
        { "&code_challenge_method=S256&code_challenge=",
          base64url_from(bytes_of(hash, sizeof hash), challenge) },
    };
    return compose(out, parts, COUNT(parts));
}

static void redirect(struct console_task *t)
{
    BUF_SCOPED url = { 0 };
    const enum err e = authorization_url(t, &url);
    if (e != ERR_OK) {
        console_fail(t, e, NULL, NULL);
        return;
    }
    console_reply(t, json_pack("{ss% ss}", "url", (const char *)url.data, url.size, "flow",
                               console_text(t->in, "flow")));
}

/* An endpoint may use plain HTTP only on loopback, and only if the issuer does. */
static bool is_safe_endpoint(const char *url, const char *issuer)
{
    return console_is_safe_url(url) && strncmp(url, issuer, strlen("https")) == 0;
}

static void on_configuration(struct console_task *t, json_t *result)
{
    static const char *const endpoints[] = { "authorization_endpoint", "token_endpoint",
                                             "jwks_uri" };
    const char *issuer = t->c->a->settings->console.issuer;
    if (!was_fetched(t, result, "configuration")) {
        return;
    }
    if (strcmp(console_text(result, "issuer"), issuer) != 0) {
        console_fail(t, ERR_CONFIG, NULL,
                     "the OpenID provider names another issuer: [console] oidc_issuer must match "
                     "exactly, including a final slash");
        return;
    }
    for (size_t i = 0; i < COUNT(endpoints); i++) {
        if (!is_safe_endpoint(console_text(result, endpoints[i]), issuer)) {
            console_fail(t, ERR_CONFIG, NULL,
                         "an endpoint of the OpenID provider is missing or does not use HTTPS: "
                         "check the provider");
            return;
        }
    }
    json_decref(t->c->provider);
    t->c->provider = json_incref(result);
    t->c->provider_ms = clock_mono_ms(t->c->a->clock);
    redirect(t);
}

void console_oidc_start(struct console_task *t)
{
    const char *issuer = t->c->a->settings->console.issuer;
    char url[CONSOLE_PATH];
    if (issuer[0] == '\0') {
        console_fail(t, ERR_CONFIG, NULL, "OpenID Connect is off: set [console] oidc_issuer");
    } else if (t->c->provider != NULL &&
               (clock_mono_ms(t->c->a->clock) - t->c->provider_ms) / 1000 < LIMIT_OIDC_CACHE_S) {
        redirect(t);
    } else {
        (void)snprintf(url, sizeof url, "%s%s.well-known/openid-configuration", issuer,
                       issuer[strlen(issuer) - 1] == '/' ? "" : "/");
        fetch(t, url, bytes_of_text("fail\n"), on_configuration);
    }
}

/* -- completing the sign-in when the browser returns -- */

/* OpenID Connect Core 3.1.3.7. Returns why the claims are refused, or NULL. */
static const char *check_claims(const struct console_task *t, const json_t *claims)
{
    const struct settings_console *s = &t->c->a->settings->console;
    const bool shared = json_array_size(json_object_get(claims, "aud")) > 1 ||
                        json_object_get(claims, "azp") != NULL;
    struct flow f;
    if (!jwt_has_audience(claims, s->client_id) ||
        (shared && strcmp(console_text(claims, "azp"), s->client_id) != 0)) {
        return "it is for another client";
    }
    if (read_flow(t, &f) != ERR_OK || strcmp(console_text(claims, "nonce"), f.nonce) != 0) {
        return "it is for another sign-in";
    }
    if (console_text(claims, "sub")[0] == '\0') {
        return "it names no subject";
    }
    return NULL;
}

static bool goes_by_email(const struct console_task *t)
{
    return strcmp(t->c->a->settings->console.claim, "email") == 0;
}

/* Signs in by the claims of the ID token or of UserInfo. The two are never mixed, because
 * `email_verified` vouches only for the address beside it. Some providers send it as a string. */
static void sign_in_as(struct console_task *t, const json_t *claims)
{
    const struct settings_console *s = &t->c->a->settings->console;
    const char *subject = console_text(claims, s->claim);
    const struct bytes identity[] = { bytes_of_text(ACCOUNT_OIDC_PREFIX), bytes_of_text(s->issuer),
                                      bytes_of_text("#"), bytes_of_text(subject) };
    char key[SHELL_WORD_MAX], text[SHELL_WORD_MAX + 128];
    uint8_t id[ACCOUNT_KEY_ID];
    if (subject[0] == '\0') {
        console_refuse_sign_in(t, "the OpenID provider did not send the claim that [console] "
                                  "oidc_claim names: let it release that claim to this client");
        return;
    }
    if (goes_by_email(t) && !json_is_true(json_object_get(claims, "email_verified")) &&
        strcmp(console_text(claims, "email_verified"), "true") != 0) {
        console_refuse_sign_in(t, "the OpenID provider has not verified the email address: verify "
                                  "it there, or set [console] oidc_claim = sub");
        return;
    }
    digest_sha256(identity, COUNT(identity), id);
    if (snprintf(key, sizeof key, ACCOUNT_OIDC_PREFIX "%s#%s", s->issuer, subject) >=
        (int)sizeof key) {
        (void)snprintf(key, sizeof key, ACCOUNT_OIDC_PREFIX "ISSUER#SUBJECT");
    }
    (void)snprintf(text, sizeof text,
                   "this identity belongs to no account; an admin can run: ringkeep account "
                   "add-key ACCOUNT %s",
                   SHELL_WORD_QUOTED(key, "KEY"));
    console_sign_in_by_key(t, CONSOLE_OIDC, id, text);
}

/* OpenID Connect Core 5.3.2: the response counts only if it has the ID token's subject. */
static void on_user_info(struct console_task *t, json_t *result)
{
    if (!was_fetched(t, result, "UserInfo")) {
        return;
    }
    if (json_equal(json_object_get(result, "sub"), json_object_get(t->held, "sub"))) {
        sign_in_as(t, result);
    } else {
        console_refuse_sign_in(t, "the OpenID provider's UserInfo describes another person than "
                                  "its ID token: check the provider");
    }
}

static enum err user_info_request(const char *token, struct buf *out)
{
    if (token[0] == '\0' || text_has_control(bytes_of_text(token)) ||
        strpbrk(token, "\"\\") != NULL) {
        return ERR_MALFORMED; /* these characters could add an option to curl's configuration */
    }
    const struct part parts[] = { { "fail\nheader = \"Authorization: Bearer ", "" },
                                  { token, "" },
                                  { "\"\n", "" } };
    return compose(out, parts, COUNT(parts));
}

/* Signs in by a valid ID token's claims, or asks UserInfo if a necessary one is missing. */
static void complete_claims(struct console_task *t, json_t *claims)
{
    const struct settings_console *s = &t->c->a->settings->console;
    const char *url = console_text(t->c->provider, "userinfo_endpoint");
    const bool complete = json_object_get(claims, s->claim) != NULL &&
                          (!goes_by_email(t) || json_object_get(claims, "email_verified") != NULL);
    BUF_SCOPED options = { 0 };
    if (complete || url[0] == '\0') {
        sign_in_as(t, claims);
    } else if (!is_safe_endpoint(url, s->issuer) ||
               user_info_request(console_text(t->held, "access_token"), &options) != ERR_OK) {
        console_refuse_sign_in(t, "the OpenID provider's UserInfo endpoint does not use HTTPS, or "
                                  "its access token is malformed: check the provider");
    } else {
        json_decref(t->held);
        t->held = json_incref(claims);
        fetch(t, url, buf_bytes(&options), on_user_info);
    }
}

static void on_keys(struct console_task *t, json_t *result)
{
    const struct settings_console *s = &t->c->a->settings->console;
    JWT_KEYS_SCOPED keys = { .count = 0 };
    json_auto_t *claims = NULL;
    const char *why = "it is malformed";
    char text[LIMIT_ERROR_TEXT];
    if (!was_fetched(t, result, "keys")) {
        return;
    }
    const bool verified =
        jwt_keys_add_jwks(&keys, buf_bytes(&t->output), &why) == ERR_OK &&
        jwt_verify(&keys, bytes_of_text(console_text(t->held, "id_token")), s->issuer,
                   clock_wall_s(t->c->a->clock), &claims, &why) == ERR_OK;
    if (verified) {
        why = check_claims(t, claims);
    }
    if (!verified || why != NULL) {
        (void)snprintf(text, sizeof text, "the ID token is refused: %s", why);
        console_refuse_sign_in(t, text);
        return;
    }
    complete_claims(t, claims);
}

/* The keys are fetched for each sign-in, so that rotation and withdrawal take effect at once. */
static void on_token(struct console_task *t, json_t *result)
{
    char text[256];
    if (!was_fetched(t, result, "token")) {
        return;
    }
    if (console_text(result, "id_token")[0] == '\0') {
        (void)snprintf(text, sizeof text,
                       "the OpenID provider issued no ID token (%.64s): sign in again, or check "
                       "[console] oidc_client_id and oidc_secret_file",
                       console_text(result, "error"));
        console_refuse_sign_in(t, text);
        return;
    }
    t->held = json_incref(result);
    fetch(t, console_text(t->c->provider, "jwks_uri"), bytes_of_text("fail\n"), on_keys);
}

static enum err token_request(const struct console_task *t, const struct flow *f, struct buf *out)
{
    const struct settings *s = t->c->a->settings;
    BUF_SCOPED secret = { 0 };
    char redirect_uri[CONSOLE_PATH];
    console_url(s, redirect_uri);
    TRY(console_oidc_secret(&s->console, &secret));
    const struct part parts[] = {
        { "data = grant_type=authorization_code&code=", console_text(t->in, "code") },
        { "&redirect_uri=", redirect_uri },
        { "&code_verifier=", f->verifier },
        { secret.size > 0 ? "\nuser = " : "&client_id=", s->console.client_id },
        { secret.size > 0 ? ":" : "", secret.size > 0 ? (const char *)secret.data : "" },
        { "\n", "" },
    };
    return compose(out, parts, COUNT(parts));
}

void console_oidc_finish(struct console_task *t)
{
    BUF_SCOPED options = { 0 };
    struct flow f;
    if (t->c->provider == NULL || read_flow(t, &f) != ERR_OK ||
        !secret_equal(bytes_of_text(f.state), bytes_of_text(console_text(t->in, "state")))) {
        console_refuse_sign_in(t, "this sign-in has expired, or began in another tab or at another "
                                  "member: sign in again");
    } else if (token_request(t, &f, &options) != ERR_OK) {
        console_fail(t, ERR_CONFIG, NULL, "the member cannot read [console] oidc_secret_file");
    } else {
        fetch(t, console_text(t->c->provider, "token_endpoint"), buf_bytes(&options), on_token);
    }
}
