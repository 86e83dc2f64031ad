/* SPDX-License-Identifier: Apache-2.0 */
/* Signs browsers in and out. Half of a session's secret is a cookie, which scripts cannot read. The
 * page sends the other half in a header, because cookies also go to a host's other ports. */
#include <stdio.h>

#include "appliance/command/access.h"
#include "appliance/console/internal.h"
#include "appliance/state/accounts.h"
#include "keyring/store/query.h"
#include "proto/key/key_type.h"

#include <command.pb-c.h>

#define HALF (CONSOLE_SECRET / 2)
#define COOKIE_NAME 32u

/* Members that share a host name must not overwrite each other's cookies. */
static void cookie_name(const struct console *c,
                        const struct http_request *r,
                        char out[COOKIE_NAME])
{
    const struct bytes member = bytes_of_text(c->a->settings->peer);
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&member, 1, hash);
    (void)snprintf(out, COOKIE_NAME, "%sringkeep-%08x", http_tls(r) != NULL ? "__Host-" : "",
                   get_u32(hash));
}

static void set_cookie(struct console_task *t, const char *secret)
{
    char name[COOKIE_NAME];
    cookie_name(t->c, t->r, name);
    (void)snprintf(t->headers, sizeof t->headers,
                   "set-cookie: %s=%.*s; Path=/; HttpOnly; SameSite=Strict%s%s\r\n", name,
                   (int)HALF, secret, http_tls(t->r) != NULL ? "; Secure" : "",
                   secret[0] == '\0' ? "; Max-Age=0" : "");
}

static bool certificate_of(const struct console *c,
                           const struct http_request *r,
                           uint8_t out[X509_SPKI_HASH])
{
    struct tls_conn *tls = http_tls(r);
    return tls != NULL && tls_peer_is_current(tls, clock_wall_s(c->a->clock)) &&
           tls_peer_spki_hash(tls, out) == ERR_OK;
}

static void set_origin(const struct http_request *r, struct admin_who *who)
{
    struct admin_who from;
    rest_anonymous(r->address, &from);
    memcpy(who->address, from.address, sizeof who->address);
    (void)snprintf(who->origin, sizeof who->origin, "console%.48s",
                   from.origin + strcspn(from.origin, " "));
}

bool console_identify(const struct console *c,
                      const struct http_request *r,
                      struct console_session *out)
{
    const char *proof = http_header(r, "x-ringkeep-proof");
    const bool background = http_header(r, "x-ringkeep-background") != NULL;
    char name[COOKIE_NAME], secret[CONSOLE_SECRET + 1] = "";
    uint8_t key[X509_SPKI_HASH];
    cookie_name(c, r, name);
    if (proof == NULL || strlen(proof) != HALF || !http_cookie(r, name, secret, HALF + 1)) {
        return false;
    }
    memcpy(secret + HALF, proof, HALF + 1);
    const bool found =
        console_session_find(c->a, secret, background ? CONSOLE_READ : CONSOLE_TOUCH, out);
    bytes_wipe(secret, sizeof secret);
    if (!found) {
        return false;
    }
    set_origin(r, &out->who);
    return out->method != CONSOLE_CERTIFICATE ||
           (certificate_of(c, r, key) && memcmp(key, out->who.key, sizeof key) == 0);
}

/* The key types that the page offers. */
static json_t *key_menu(void)
{
    json_t *menu = json_array();
    size_t count = 0;
    const struct key_type_row *types = key_type_rows(&count);
    for (const struct key_type_row *t = types; t < types + count; t++) {
        if (t->title != NULL) {
            (void)json_array_append_new(menu,
                                        json_pack("{ss ss sb}", "type", t->plain_name, "title",
                                                  t->title, "signs", key_type_is_pair(t)));
        }
    }
    return menu;
}

/* Returns the session and its permitted commands as JSON, or NULL if the account is unreadable. */
static json_t *describe(const struct appliance *a, const struct console_session *s)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *account = NULL;
    struct answer_command v;
    size_t count = 0;
    const struct admin_row *row = admin_listener_rows(&count);
    const bool root = admin_is_root(&s->who);
    if (!root && (store_view_open(a->store, &view) != ERR_OK ||
                  query_account(view, s->who.account, &account) != ERR_OK)) {
        return NULL;
    }
    json_t *may = json_array(), *commands = json_object();
    for (size_t i = 0; i < count && answer_command(i, &v); i++) {
        if (root || access_role_may(view, account->role, &row[i])) {
            char logins[ANSWER_LOGINS_TEXT];
            (void)json_array_append_new(may, json_string(v.command));
            console_put(commands, v.command,
                        json_pack("{ss ss sb sb}", "logins", answer_logins_text(v.logins, logins),
                                  "arguments", v.arguments, "reads", v.read_only, "destroys",
                                  row[i].destroys));
        }
    }
    const uint64_t expires_s = s->started_s + a->settings->console.session_s;
    return json_pack("{sb ss ss ss ss ss sI sI so so so}", "signed_in", true, "session", s->id,
                     "account", s->who.account, "role", root ? "all" : account->role, "member",
                     a->settings->name, "method", console_method_name(s->method), "expires",
                     (json_int_t)expires_s, "idle_s", (json_int_t)a->settings->console.idle_s,
                     "may", may, "commands", commands, "key_types", key_menu());
}

void console_session(struct console_task *t)
{
    struct console_session s;
    uint8_t key[X509_SPKI_HASH];
    if (console_identify(t->c, t->r, &s)) {
        console_reply(t, describe(t->c->a, &s));
    } else {
        console_reply(t, json_pack("{sb s{sb sb}}", "signed_in", false, "methods", "certificate",
                                   certificate_of(t->c, t->r, key), "oidc",
                                   t->c->a->settings->console.issuer[0] != '\0'));
    }
}

void console_refuse_sign_in(struct console_task *t, const char *text)
{
    rest_log_refusal(t->c->rest, t->who.origin, ERR_IDENTITY);
    console_fail(t, ERR_IDENTITY, NULL, text);
}

static void on_recorded(struct console_task *t, json_t *result)
{
    json_t *session = describe(t->c->a, &t->session);
    (void)result;
    console_put(session, "proof", json_incref(t->held));
    console_reply(t, session);
}

/* The browser gets the secret only after the core has recorded the sign-in. */
static void begin(struct console_task *t, enum console_method method, const struct admin_who *who)
{
    char secret[CONSOLE_SECRET + 1];
    struct rest_answer a = { 0 };
    const struct rest_head head = { .authorization = "", .session = &t->session.who };
    t->session = (struct console_session){ .method = method, .who = *who };
    set_origin(t->r, &t->session.who);
    if (!rest_authenticate(t->c->rest, &head, &t->who, &a)) { /* applies the account's rate limit */
        console_send(t, &a);
        return;
    }
    const enum err e = console_session_add(t->c->a, &t->session, secret);
    if (e != ERR_OK) {
        console_fail(t, e, NULL, NULL);
        return;
    }
    set_cookie(t, secret);
    json_decref(t->held);
    t->held = json_string(secret + HALF);
    bytes_wipe(secret, sizeof secret);
    console_call(
        t, "console sign-in",
        json_pack("{ss ss}", "session", t->session.id, "method", console_method_name(method)),
        on_recorded);
}

static enum err find_account(const struct appliance *a,
                             enum account_proof kind,
                             struct admin_who *who)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(a->store, &view));
    return accounts_by_key(view, kind, who->key, clock_wall_s(a->clock), who->account);
}

void console_sign_in_by_key(struct console_task *t,
                            enum console_method method,
                            const uint8_t id[ACCOUNT_KEY_ID],
                            const char *unknown)
{
    struct admin_who who = { .kind = ADMIN_HTTPS, .has_key = true };
    memcpy(who.key, id, sizeof who.key);
    const enum err e =
        find_account(t->c->a, method == CONSOLE_OIDC ? ACCOUNT_OIDC : ACCOUNT_CERTIFICATE, &who);
    if (e == ERR_OK) {
        begin(t, method, &who);
    } else {
        console_refuse_sign_in(t, e == ERR_NOTFOUND ? unknown : err_text(e));
    }
}

static void sign_in_by_certificate(struct console_task *t)
{
    uint8_t key[X509_SPKI_HASH];
    char hex[2 * X509_SPKI_HASH + 1], text[256];
    if (!certificate_of(t->c, t->r, key)) {
        console_refuse_sign_in(t, "the browser presented no valid certificate: import yours, "
                                  "restart the browser and open the HTTPS address");
        return;
    }
    (void)snprintf(text, sizeof text,
                   "this certificate belongs to no account; an admin can run: ringkeep account "
                   "add-key ACCOUNT %s",
                   hex_from(bytes_of(key, sizeof key), hex));
    console_sign_in_by_key(t, CONSOLE_CERTIFICATE, key, text);
}

void console_sign_in(struct console_task *t)
{
    struct console_session link;
    if (json_object_get(t->in, "flow") != NULL) {
        console_oidc_finish(t);
    } else if (json_is_true(json_object_get(t->in, "certificate"))) {
        sign_in_by_certificate(t);
    } else if (console_session_find(t->c->a, console_text(t->in, "link"), CONSOLE_REDEEM, &link)) {
        begin(t, CONSOLE_LINK, &link.who);
    } else {
        console_refuse_sign_in(t, "this link has been used, has expired or is for another member; "
                                  "for a new one, run: ringkeep console");
    }
}

static void on_signed_out(struct console_task *t, json_t *result)
{
    (void)result;
    console_reply(t, json_object());
}

void console_sign_out(struct console_task *t)
{
    struct console_session s;
    set_cookie(t, "");
    if (!console_identify(t->c, t->r, &s)) {
        on_signed_out(t, NULL);
        return;
    }
    console_session_end(t->c->a, s.id);
    t->may_fail = true; /* signing out must succeed even if the core is down */
    console_call(t, "console sign-out", json_pack("{ss}", "session", s.id), on_signed_out);
}
