/* SPDX-License-Identifier: Apache-2.0 */
/* The admin commands of the console: links, sessions and keyring logins. Loop thread. */
#include <stdio.h>

#include "appliance/command/access.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/keyring_login.h"
#include "appliance/command/preview.h"
#include "appliance/console/identity.h"
#include "appliance/limits.h"
#include "base/parse.h"

static void put_next(struct admin_request *r, const char *url)
{
    const struct settings *s = r->a->settings;
    const char *port = strrchr(s->console.listen, ':');
    char text[2 * CONSOLE_PATH];
    if (s->console.url[0] == '\0' && port != NULL) {
        (void)snprintf(text, sizeof text,
                       "from another machine, first forward the port: ssh -N -L %s:%s HOST",
                       port + 1, s->console.listen);
        admin_text(r, "next", text);
    } else if (s->rest_certificate[0] == '\0' && strncmp(url, "https", strlen("https")) == 0) {
        admin_text(r, "next",
                   "a browser does not know the cluster's CA; to avoid its warning, set [rest] "
                   "certificate or [console] listen (docs/operations/console.md)");
    }
}

static void make_link(struct admin_request *r)
{
    struct console_session s = { .method = CONSOLE_UNUSED_LINK, .who = *r->who };
    const char *account = admin_argument(r, "account");
    char secret[CONSOLE_SECRET + 1], url[CONSOLE_PATH], link[sizeof url + sizeof secret + 8];
    if (r->a->browsers == NULL) {
        admin_fail(r, ERR_CONFIG,
                   "the web console is off on this member: add 'listen = 127.0.0.1:1790' under "
                   "[console] in ringkeepd.conf, then reload the member");
        return;
    }
    if (account != NULL) {
        (void)snprintf(s.who.account, sizeof s.who.account, "%s",
                       strlen(account) <= LIMIT_ACCOUNT && account[0] != '\0' ? account : "?");
    }
    const enum err e = console_session_add(r->a, &s, secret);
    if (e != ERR_OK) {
        admin_fail(r, e,
                   e == ERR_NOTFOUND ? "no such account or subcommand: see ringkeep account list "
                                       "and ringkeep help console"
                                     : NULL);
        return;
    }
    console_url(r->a->settings, url);
    (void)snprintf(link, sizeof link, "%s#link=%s", url, secret);
    admin_text(r, "link", link);
    bytes_wipe(link, sizeof link);
    bytes_wipe(secret, sizeof secret);
    admin_text(r, "account", s.who.account);
    admin_number(r, "expires", console_session_expiry(r->a, &s));
    put_next(r, url);
    admin_done(r);
}

void admin_console(struct admin_request *r)
{
    const char *account = admin_argument(r, "account");
    if (r->who->browser) {
        admin_fail(r, ERR_ROLE,
                   "a session cannot prolong itself with a new link; run: ringkeep console");
    } else if (account != NULL && r->who->kind != ADMIN_LOCAL &&
               strcmp(account, r->who->account) != 0) {
        admin_fail(r, ERR_REFUSED, "only root on this member can make a link for another account");
    } else {
        make_link(r);
    }
}

/* Gets the session in `slot` if it is the caller's own, or the caller may remove account keys. */
static bool visible_at(const struct admin_request *r, size_t slot, struct console_session *out)
{
    char text[256];
    return console_session_at(r->a, slot, out) &&
           (strcmp(out->who.account, r->who->account) == 0 ||
            access_check(r->a->store, r->who, admin_listener_find("account remove-key"), text,
                         sizeof text) == ERR_OK);
}

void admin_console_sessions(struct admin_request *r)
{
    struct console_session s;
    for (size_t i = 0; i < LIMIT_CONSOLE_SESSIONS; i++) {
        if (visible_at(r, i, &s)) {
            admin_row_begin(r);
            admin_text(r, "session", s.id);
            admin_text(r, "account", s.who.account);
            admin_text(r, "method", console_method_name(s.method));
            admin_text(r, "origin", s.who.origin);
            admin_number(r, "started", s.started_s);
            admin_number(r, "expires", console_session_expiry(r->a, &s));
            admin_row_end(r);
        }
    }
    admin_done(r);
}

void admin_console_end(struct admin_request *r)
{
    const char *id = admin_argument(r, "session");
    const bool all = id != NULL && strcmp(id, "all") == 0;
    struct console_session s;
    unsigned ended = 0;
    for (size_t i = 0; id != NULL && i < LIMIT_CONSOLE_SESSIONS; i++) {
        if (visible_at(r, i, &s) && (all || strcmp(s.id, id) == 0)) {
            if (!r->dry_run) {
                console_session_end(r->a, s.id);
            }
            ended++;
        }
    }
    if (ended == 0 && !all) {
        admin_fail(r, ERR_NOTFOUND,
                   "no such session on this member: see ringkeep console sessions");
        return;
    }
    if (r->dry_run) {
        admin_preview(r, "end console sessions and unused links: %u", ended);
        return;
    }
    admin_number(r, "ended", ended);
    admin_done(r);
}

void admin_console_end_preview(struct admin_request *r)
{
    admin_console_end(r);
}

/* These commands exist for their permission check and their audit record. */
static void only_record(struct admin_request *r)
{
    if (r->who->by_console) {
        admin_done(r);
    } else {
        admin_fail(r, ERR_USAGE, "only the web console sends this request; run: ringkeep console");
    }
}

void admin_console_sign_in(struct admin_request *r)
{
    only_record(r);
}

void admin_console_sign_out(struct admin_request *r)
{
    only_record(r);
}

/* The console repeats this command with `error` if the action fails, so that the log shows that. */
void admin_console_keys(struct admin_request *r)
{
    const char *error = admin_argument(r, "error");
    if (error != NULL && r->who->by_console) {
        admin_finish(r, err_from_wire((unsigned)decimal_prefix(error, NULL)));
    } else {
        only_record(r);
    }
}

static void on_login(struct admin_request *r)
{
    const struct admin_keyring_login *l = r->state;
    admin_data(r, "ticket", bytes_of(l->ticket, sizeof l->ticket));
    admin_done(r);
}

static bool find_keyring(struct admin_request *r, struct admin_keyring_login *l)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, l->keyring_id)) {
        return false;
    }
    if (!console_identity_has(r->a, view, l->keyring_id, l->client)) {
        admin_fail(r, ERR_REFUSED, CONSOLE_UNASSIGNED);
        return false;
    }
    return true;
}

static void log_in(struct admin_request *r)
{
    struct admin_keyring_login *l = r->state;
    if (find_keyring(r, l)) {
        admin_keyring_login(r, l->role, l->change ? admin_done : on_login);
    }
}

static void begin_login(struct admin_request *r, bool change)
{
    const char *name = admin_argument(r, "role");
    unsigned role = ROLE_COUNT;
    if (name != NULL) {
        role = role_find(name);
    }
    if (!r->who->browser || role < ROLE_KRSO || role > ROLE_CU) {
        admin_fail(r, ERR_USAGE,
                   "this requires a console session and the role krso, krco, lco or cu");
        return;
    }
    struct admin_keyring_login *l = admin_state(r, sizeof *l, admin_keyring_login_drop);
    if (l != NULL) {
        l->role = role;
        l->change = change;
        admin_quorum(r, log_in); /* so that a new assignment is visible */
    }
}

void admin_console_login(struct admin_request *r)
{
    begin_login(r, false);
}

void admin_console_passwd(struct admin_request *r)
{
    begin_login(r, true);
}
