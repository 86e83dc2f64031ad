/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an account's role permits an administrative command. Loop thread. */
#include "appliance/command/access.h"

#include <stdio.h>
#include <string.h>

#include "appliance/state/accounts.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

/* Internal requests that a role may send if it lists the command `with`, or always if that is NULL.
 * A row here also widens stored roles; to affect only new definitions, use custom_role.c. */
static const struct {
    const char *command, *with;
} companions[] = {
    { "challenge", NULL }, /* needed to send any password */
    { "whoami", NULL },
    { "console sign-in", NULL },
    { "console sign-out", NULL },
    { "console passwords", NULL },
    { "console passwd", "console login" },
    { "console keys", "console login" },
    { "status production", "status" },
    { "status withdraw", "status accept" },
    { "app password", "app add" },
    { "app user", "app add" },
    { "app passwords", "app show" },
    { "app end-old", "app rotate" },
    { "keyring batch", "keyring create" },
    { "member arrival", "member join" },
    { "backup progress", "backup create" },
    { "backup progress", "keyring export" },
    { "backup progress", "keyring import" },
    { "backup read", "backup create" },
    { "backup read", "keyring export" },
    { "backup put", "keyring import" },
};

static bool lists_command(const Ringkeep__AccountRoleRow *role, const char *command)
{
    for (size_t i = 0; i < role->n_commands; i++) {
        if (strcmp(role->commands[i], command) == 0) {
            return true;
        }
    }
    return false;
}

static bool custom_role_permits(const Ringkeep__AccountRoleRow *role, const char *command)
{
    for (size_t i = 0; i < sizeof companions / sizeof companions[0]; i++) {
        if (strcmp(companions[i].command, command) == 0 &&
            (companions[i].with == NULL || lists_command(role, companions[i].with))) {
            return true;
        }
    }
    return lists_command(role, command);
}

bool access_role_may(const struct store_view *view, const char *role, const struct admin_row *row)
{
    const enum account_role known = account_role_find(role);
    ROW_SCOPED Ringkeep__AccountRoleRow *custom = NULL;
    if (known != ACCOUNT_ROLES) {
        return (row->may & 1u << known) != 0;
    }
    return query_account_role(view, role, &custom) == ERR_OK &&
           custom_role_permits(custom, row->command);
}

/* Writes the refusal, naming the built-in roles that may run the command, least privileged
 * first. */
static void format_denial(const struct admin_row *row,
                          const char *role,
                          char *text,
                          size_t text_size)
{
    static const enum account_role order[] = { ACCOUNT_MONITOR, ACCOUNT_AUDIT, ACCOUNT_OPERATOR,
                                               ACCOUNT_ADMIN };
    char who[64] = "";
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        const size_t used = strlen(who);
        if ((row->may & 1u << order[i]) != 0) {
            (void)snprintf(who + used, sizeof who - used, "%s%s", used > 0 ? " or " : "",
                           account_role_name(order[i]));
        }
    }
    (void)snprintf(text, text_size,
                   "permission denied: your role is %s, and this command requires the role %s",
                   role, who);
}

/* Loads the connection's account. For SSH, the session's key must still belong to that account. */
static enum err find_account(const struct store_view *view,
                             const struct admin_who *who,
                             Ringkeep__AccountRow **out,
                             char *text,
                             size_t text_size)
{
    const bool ssh = who->kind == ADMIN_SSH;
    if (who->refusal != NULL) {
        (void)snprintf(text, text_size, "%s", who->refusal);
        return ERR_IDENTITY;
    }
    const enum err e = query_account(view, who->account, out);
    if (e != ERR_OK) {
        (void)snprintf(
            text, text_size,
            "account %s does not exist: an admin can create it with ringkeep account create",
            who->account);
        REQUIRE(e != ERR_NOTFOUND, ERR_IDENTITY);
        return e;
    }
    if (ssh && ((*out)->number != who->number ||
                !accounts_has_ssh_key(*out, who->has_key ? who->key : NULL))) {
        (void)snprintf(text, text_size,
                       "this session was not opened with a current SSH key of account %s: log in "
                       "again with a key listed by ringkeep account keys",
                       who->account);
        return ERR_IDENTITY;
    }
    return ERR_OK;
}

bool access_revoked(struct store *s, const struct admin_who *who)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *account = NULL;
    char text[256];
    return !admin_is_root(who) && store_view_open(s, &view) == ERR_OK &&
           find_account(view, who, &account, text, sizeof text) == ERR_IDENTITY;
}

enum err access_holder(struct store *s, const struct admin_who *who, uint8_t holder[LIMIT_ACCOUNT])
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(s, &view));
    return accounts_holder(view, who->account, holder);
}

enum err access_check(struct store *s,
                      const struct admin_who *who,
                      const struct admin_row *row,
                      char *text,
                      size_t text_size)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *account = NULL;
    if (admin_is_root(who)) {
        return ERR_OK;
    }
    TRY(store_view_open(s, &view));
    TRY(find_account(view, who, &account, text, text_size));
    if (access_role_may(view, account->role, row)) {
        return ERR_OK;
    }
    format_denial(row, account->role, text, text_size);
    return ERR_ROLE;
}

bool access_reads_backups(struct store *s, const struct admin_who *who)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *account = NULL;
    ROW_SCOPED Ringkeep__AccountRoleRow *custom = NULL;
    if (admin_is_root(who)) {
        return true;
    }
    if (store_view_open(s, &view) != ERR_OK ||
        query_account(view, who->account, &account) != ERR_OK) {
        return false;
    }
    return account_role_find(account->role) != ACCOUNT_ROLES ||
           (query_account_role(view, account->role, &custom) == ERR_OK &&
            (lists_command(custom, "backup read") || lists_command(custom, "backup create")));
}
