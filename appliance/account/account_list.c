/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `whoami`, `account list`, `account keys` and `account roles`. Loop thread. */
#include <stdio.h>

#include "appliance/command/access.h"
#include "appliance/account/custom_role.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/state/accounts.h"
#include "keyring/store/version_hold.h"

#include <command.pb-c.h>

#include "base/utc.h"

/* -- whoami --------------------------------------------------------------------------------- */

/* For sshd's AuthorizedKeysCommand: confirms a key of the account by returning its id. An unknown
 * key is no error, since anybody can offer keys to sshd and must not fill the logs that way. */
static void confirm_key(struct admin_request *r, const Ringkeep__AccountRow *account)
{
    struct account_ssh_key key;
    char id[ACCOUNT_KEY_TEXT];
    const char *line = admin_argument(r, "key"), *why = NULL;
    if (account != NULL && line != NULL && account_ssh_key_parse(line, &key, &why) == ERR_OK &&
        accounts_has_ssh_key(account, key.id)) {
        admin_text(r, "id", account_key_text(ACCOUNT_SSH, key.id, id));
    }
}

void admin_whoami(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *account = NULL;
    size_t count = 0;
    const struct admin_row *row = admin_listener_rows(&count);
    const bool all = admin_is_root(r->who);
    if (!all && !admin_view(r, &view, NULL)) {
        return;
    }
    if (!all && query_account(view, r->who->account, &account) != ERR_OK) {
        admin_fail(r, ERR_IDENTITY, NULL); /* deleted since the access check */
        return;
    }
    admin_text(r, "account", r->who->account);
    admin_text(r, "role", all ? "all" : account->role);
    admin_text(r, "origin", r->who->origin);
    admin_text(r, "member", r->a->settings->name);
    confirm_key(r, account);
    for (size_t i = 0; i < count; i++) {
        if (row[i].help[0] != '\0' && (all || access_role_may(view, account->role, &row[i]))) {
            admin_row_begin(r);
            admin_text(r, "may", row[i].command);
        }
    }
    admin_row_end(r);
    admin_done(r);
}

/* -- accounts --------------------------------------------------------------------------------- */

static enum err take_account(void *arg, struct bytes name, const Ringkeep__AccountRow *row)
{
    struct admin_request *r = arg;
    char text[LIMIT_ACCOUNT + 1];
    uint64_t keys[ACCOUNT_TOKEN + 1] = { 0 };
    (void)snprintf(text, sizeof text, "%.*s", (int)name.size, (const char *)name.data);
    for (size_t i = 0; i < row->n_keys; i++) {
        keys[row->keys[i]->kind <= ACCOUNT_TOKEN ? row->keys[i]->kind : 0]++;
    }
    admin_row_begin(r);
    admin_text(r, "account", text);
    admin_text(r, "role", row->role);
    admin_number(r, "ssh_keys", keys[ACCOUNT_SSH]);
    admin_number(r, "certificates", keys[ACCOUNT_CERTIFICATE]);
    admin_number(r, "tokens", keys[ACCOUNT_TOKEN]);
    admin_number(r, "uid", ACCOUNT_UID_FIRST + row->number);
    admin_row_end(r);
    return ERR_OK;
}

static enum err take_accounts(struct admin_request *r, const struct store_view *view)
{
    return query_each_account(view, bytes_of(NULL, 0), take_account, r);
}

static void list_accounts(struct admin_request *r)
{
    admin_find_rows(r, take_accounts);
}

void admin_account_list(struct admin_request *r)
{
    admin_read_barrier(r, list_accounts);
}

/* -- one account's keys ------------------------------------------------------------------------ */

static void put_key(struct admin_request *r, const Ringkeep__AccountKey *key)
{
    static const char *const kinds[] = { [ACCOUNT_SSH] = "ssh",
                                         [ACCOUNT_CERTIFICATE] = "certificate",
                                         [ACCOUNT_TOKEN] = "token",
                                         [ACCOUNT_OIDC] = "oidc" };
    char id[ACCOUNT_KEY_TEXT], end[32] = "";
    if (key->has_end_s) {
        (void)utc_format(key->end_s, UTC_RFC3339, end, sizeof end);
    }
    admin_row_begin(r);
    admin_text(r, "kind",
               key->kind <= ACCOUNT_OIDC && key->kind > 0 ? kinds[key->kind] : "unknown");
    admin_text(r, "id", account_key_text((enum account_proof)key->kind, key->id.data, id));
    admin_text(r, "note", key->note == NULL ? "" : key->note);
    admin_text(r, "ends", end);
    admin_row_end(r);
}

static void list_keys(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    const char *name = admin_argument(r, "account");
    if (!admin_view(r, &view, NULL)) {
        return;
    }
    enum err e = ERR_NOTFOUND;
    if (name != NULL) {
        e = query_account(view, name, &row);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, e == ERR_NOTFOUND ? "no such account: see ringkeep account list" : NULL);
        return;
    }
    for (size_t i = 0; i < row->n_keys; i++) {
        put_key(r, row->keys[i]);
    }
    admin_done(r);
}

void admin_account_keys(struct admin_request *r)
{
    admin_read_barrier(r, list_keys);
}

/* -- roles -------------------------------------------------------------------------------- */

/* Adds a reply row with the role's name and its permitted commands. */
static void put_role(struct admin_request *r, const struct store_view *view, const char *role)
{
    char text[CUSTOM_ROLE_TEXT];
    admin_row_begin(r);
    admin_text(r, "role", role);
    admin_text(r, "may", custom_role_stored_text(view, role, text));
    admin_row_end(r);
}

struct listing {
    struct admin_request *r;
    const struct store_view *view;
};

static enum err take_role(void *arg, struct bytes name, const Ringkeep__AccountRoleRow *row)
{
    const struct listing *l = arg;
    char text[LIMIT_ACCOUNT + 1];
    (void)row;
    (void)snprintf(text, sizeof text, "%.*s", (int)name.size, (const char *)name.data);
    if (!bytes_equal(name, bytes_of_text(VERSION_HOLD_ROLE))) {
        put_role(l->r, l->view, text);
    }
    return ERR_OK;
}

static enum err take_roles(struct admin_request *r, const struct store_view *view)
{
    struct listing l = { r, view };
    for (unsigned role = 0; role < ACCOUNT_ROLES; role++) {
        put_role(r, view, account_role_name((enum account_role)role));
    }
    return query_each_account_role(view, bytes_of(NULL, 0), take_role, &l);
}

static void list_roles(struct admin_request *r)
{
    admin_find_rows(r, take_roles);
}

void admin_account_roles(struct admin_request *r)
{
    admin_read_barrier(r, list_roles);
}
