/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `app rotate`, `app end-old` and `app replace`. Each checks what it can, takes one step on
 * the password, and then changes the client. Both changes are atomic and may be repeated, and a
 * wrong password changes nothing. Loop thread. */
#include <stdio.h>

#include "appliance/admin/app_overlap.h"
#include "appliance/admin/app_users.h"
#include "appliance/admin/client.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "keyring/store/passwords.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* -- the checks; each ends the request if it returns false -- */

static enum err stop_if_named(void *arg, struct bytes key, const Ringkeep__ClientRow *row)
{
    (void)key;
    REQUIRE(strcmp(row->name, admin_argument(arg, "name")) != 0, ERR_EXISTS);
    return ERR_OK;
}

/* Leaves *client NULL for a removed application, which only a replacement brings back. A mistyped
 * name must fail, or the stolen client would stay registered. */
static bool find_application(struct admin_request *r,
                             const struct store_view *view,
                             Ringkeep__ClientRow **client)
{
    struct registration *g = r->state;
    struct last_login last;
    if (query_client_by_name(view, admin_argument(r, "name"), g->holder) != ERR_OK) {
        g->assigns = g->login.step == CORE_ROTATION_REPLACE &&
                     query_each_client(view, bytes_of(NULL, 0), stop_if_named, r) == ERR_EXISTS;
        if (g->assigns) {
            return true;
        }
        admin_fail(r, ERR_NOTFOUND,
                   "no application has this name: see ringkeep app list; for a KMIP application, "
                   "repeat the command with --kmip on a gateway's machine");
        return false;
    }
    g->assigns = passwords_last_login(view, bytes_of(g->login.keyring_id, ID_SIZE), g->holder,
                                      g->login.target, &last) != ERR_OK;
    const bool repeats = g->login.step == CORE_ROTATION_REPLACE &&
                         memcmp(g->holder, g->spki_hash, sizeof g->holder) == 0;
    if (g->assigns && !repeats) {
        admin_fail(r, ERR_NOTFOUND,
                   "the application does not have this keyring: see ringkeep app show");
        return false;
    }
    if (last.entitled == ENTITLED_TO_WEAKER) {
        admin_fail(r, ERR_REFUSED,
                   "the application has a weaker role, and must not get this role's password; to "
                   "promote it, first run ringkeep keyring assign with --role");
        return false;
    }
    if (last.entitled == ENTITLED_TO_STRONGER && admin_argument(r, "role") == NULL) {
        admin_fail(r, ERR_USAGE,
                   "the application does not log in as the CU: name its role with --role");
        return false;
    }
    /* The client's own history spares it the delays that its neighbors have caused. */
    if (g->login.role == g->login.target) {
        g->login.exemption.client = g->holder;
    }
    return admin_require(r, query_client(view, g->holder, client));
}

static bool check_key(struct admin_request *r,
                      const struct store_view *view,
                      const Ringkeep__ClientRow *client)
{
    const struct registration *g = r->state;
    ROW_SCOPED Ringkeep__ClientRow *known = NULL;
    uint8_t other[X509_SPKI_HASH];
    char previous[LIMIT_NAME + 1];
    if (g->spki.size == 0 || memcmp(g->holder, g->spki_hash, sizeof g->holder) == 0) {
        return true;
    }
    if (query_client(view, g->spki_hash, &known) == ERR_OK) {
        admin_fail(
            r, ERR_REFUSED,
            "this key is revoked or another client's: make a new one with ringkeep client init");
        return false;
    }
    if (g->keeps_previous && client != NULL &&
        (query_previous_works(view, client) ||
         snprintf(previous, sizeof previous, "%s" QUERY_PREVIOUS_SUFFIX, client->name) >=
             (int)sizeof previous ||
         query_client_by_name(view, previous, other) == ERR_OK)) {
        admin_fail(r, ERR_REFUSED,
                   "the old key needs the client name NAME.old, which is taken or too long: end an "
                   "earlier rotation with --end-old");
        return false;
    }
    return true;
}

static bool check(struct admin_request *r,
                  enum core_rotation step,
                  struct store_view **view,
                  Ringkeep__ClientRow **client)
{
    struct registration *g = r->state;
    g->succeeds = true;
    g->keeps_previous = step == CORE_ROTATION_BEGIN;
    if (!app_overlap_prepare(r, step)) {
        return false;
    }
    if (step == CORE_ROTATION_REPLACE) {
        g->login.role = ROLE_KRCO; /* a thief has the role's own password */
    }
    return admin_view(r, view, NULL) && admin_find_keyring(r, *view, g->login.keyring_id) &&
           find_application(r, *view, client) && check_key(r, *view, *client);
}

/* -- a new password, and perhaps a new key -- */

static void on_issued(struct admin_request *r)
{
    app_overlap_take(r, registration_save);
}

static void change(struct admin_request *r, enum core_rotation step)
{
    struct registration *g = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    struct app_users others, unclear;
    const char *name = admin_argument(r, "name");
    if (!check(r, step, &view, &client) ||
        !admin_require(r, app_users_sharing(view, g->login.keyring_id, name, g->login.target,
                                            ENTITLED_YES, &others)) ||
        !admin_require(r, app_users_sharing(view, g->login.keyring_id, name, g->login.target,
                                            ENTITLED_UNCLEAR, &unclear))) {
        return;
    }
    if (r->dry_run) {
        admin_preview(r, "revoke client %s, and end the %s password and its logins at once%s%s%s%s",
                      name, role_name(g->login.target), others.text[0] != '\0' ? ", also for " : "",
                      others.text, unclear.text[0] != '\0' ? ", and perhaps for " : "",
                      unclear.text);
        return;
    }
    admin_text(r, "shared_with", others.text);
    if (unclear.text[0] != '\0') {
        admin_text(r, "role_unclear", unclear.text);
    }
    if (step == CORE_ROTATION_REPLACE) {
        registration_set_role(r, g->login.target);
    }
    if (client != NULL && !g->keeps_previous &&
        memcmp(g->holder, g->spki_hash, sizeof g->holder) != 0) {
        admin_hex(r, "revoked", bytes_of(g->holder, sizeof g->holder));
    }
    if (g->spki.size == 0) {
        app_overlap_take(r, admin_done);
        return;
    }
    g->issued = on_issued;
    admin_later(r, 0, registration_issue);
}

static void rotate(struct admin_request *r)
{
    change(r, CORE_ROTATION_BEGIN);
}

static void replace(struct admin_request *r)
{
    change(r, CORE_ROTATION_REPLACE);
}

void admin_app_rotate(struct admin_request *r)
{
    registration_begin(r, false, rotate);
}

void admin_app_replace(struct admin_request *r)
{
    registration_begin(r, true, replace);
}

void admin_app_replace_preview(struct admin_request *r)
{
    registration_begin(r, false, replace);
}

/* -- the end of the old ones -- */

static void await_revocation(struct admin_request *r)
{
    const struct registration *g = r->state;
    if (!revocation_waits(r, &g->revoked, await_revocation)) {
        admin_done(r);
    }
}

static void on_revoked(struct admin_request *r, const struct outcome *outcome)
{
    struct registration *g = r->state;
    revocation_wait_begin(r, &g->revoked, outcome->index);
    admin_visible(r, outcome->index, await_revocation);
}

static void revoke_previous(struct admin_request *r)
{
    const struct registration *g = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    Ringkeep__ClientRevoke m = RINGKEEP__CLIENT_REVOKE__INIT;
    if (!admin_view(r, &view, NULL) || !admin_require(r, query_client(view, g->holder, &client))) {
        return;
    }
    if (g->login.put_index == 0) {
        admin_text(r, "warning", "there was no old password to end");
    } else {
        admin_text(r, "warning",
                   "idle processes cannot be detected; any that still holds the old password now "
                   "fails until it is restarted");
    }
    if (!query_previous_works(view, client)) {
        admin_done(r);
        return;
    }
    m.spki_hash = client->previous;
    admin_hex(r, "revoked", wire_bytes(client->previous));
    admin_propose(r, RINGKEEP__COMMAND__OP_CLIENT_REVOKE, &m, "saving the revocation", on_revoked);
}

static void end_old(struct admin_request *r)
{
    const struct registration *g = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    struct app_users users;
    char text[LIMIT_ERROR_TEXT];
    if (!check(r, CORE_ROTATION_END, &view, &client) ||
        !admin_require(r, app_users_of_old(view, g->login.keyring_id, g->login.target, &users))) {
        return;
    }
    if (users.text[0] != '\0' && admin_argument(r, "force") == NULL) {
        const char *advice = "restart each with the new one";
        if (users.has_doubtful) {
            advice = "give the new one to no weaker role; see keyring assign --role";
        }
        (void)snprintf(text, sizeof text,
                       "the old password is still used by %s: %s, or add --force", users.text,
                       advice);
        admin_fail(r, ERR_REFUSED, text);
        return;
    }
    app_overlap_take(r, revoke_previous);
}

void admin_app_end_old(struct admin_request *r)
{
    registration_begin(r, false, end_old);
}
