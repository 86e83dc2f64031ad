/* SPDX-License-Identifier: Apache-2.0 */
/* Expands the definition of a custom role into commands, and reports roles that an earlier release
 * expanded differently. Loop thread. */
#include "appliance/account/custom_role.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/access.h"
#include "appliance/command/step.h"
#include "keyring/store/query.h"
#include "proto/answer.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NEEDS 5u

/* Every role may send this request, and release 4db5461 never stored it. Its presence therefore
 * marks a definition that needs no review. */
#define MARK "challenge"

/* Commands that the command line carries out through requests with other names. */
static const struct composite {
    const char *command, *needs[NEEDS];
} composites[] = {
    { "audit export", { "audit read" } },
    { "audit search", { "audit read" } },
    { "audit verify", { "audit read", "audit heads" } },
    { "audit prove", { "audit read", "audit heads" } },
    { "backup verify", { "backup put", "backup open", "backup progress" } },
    { "backup restore", { "backup put", "backup open", "backup progress" } },
    { "backup drill", { "backup drilled" } },
    { "console login", { "console login" } }, /* listed so that the role's description shows it */
    { "policy export", { "policy list" } },
    { "status accept", { "status accept" } }, /* as for console login */
};

/* Groups omit these commands, because they use keys or move them between clusters, or because
 * `status` must only grant reading. */
static const char *const named_only[] = { "keyring export", "keyring import", "console login",
                                          "console passwd", "console keys",   "status accept",
                                          "status withdraw" };

enum {
    COMMANDS = 0
#define ADMIN(...) +1 /* NOLINT(bugprone-macro-parentheses) */
#include "proto/table/admin.def"
};
_Static_assert(COMMANDS <= LIMIT_ROLE_COMMANDS, "a role can hold every command");

static bool listed(const char *const *list, size_t count, const char *command)
{
    for (size_t i = 0; i < count && list[i] != NULL; i++) {
        if (strcmp(list[i], command) == 0) {
            return true;
        }
    }
    return false;
}

/* -- defining -------------------------------------------------------------------------------- */

static bool has(const struct custom_role *role, const char *command)
{
    return listed((const char *const *)role->commands, role->count, command);
}

static void add(struct custom_role *role, const char *command)
{
    if (!has(role, command) && admin_listener_find(command) != NULL) {
        role->commands[role->count++] = wire_text(command);
    }
}

static bool selects(const char *selector, size_t size, const char *command)
{
    if (strncmp(command, selector, size) != 0) {
        return false;
    }
    return command[size] == '\0' ||
           (command[size] == ' ' && !listed(named_only, COUNT(named_only), command));
}

bool custom_role_add(struct custom_role *role, const char *selector, size_t size)
{
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    bool found = false;
    for (size_t i = 0; i < count; i++) {
        if (selects(selector, size, rows[i].command) ||
            selects(selector, size, answer_public_name(rows[i].command))) {
            add(role, rows[i].command);
            found = true;
        }
    }
    for (size_t i = 0; i < COUNT(composites); i++) {
        const struct composite *c = &composites[i];
        for (size_t j = 0; selects(selector, size, c->command) && c->needs[j] != NULL; j++) {
            add(role, c->needs[j]);
            found = true;
        }
    }
    if (found) {
        add(role, MARK);
    }
    return found;
}

/* -- showing --------------------------------------------------------------------------------- */

static void append(char out[CUSTOM_ROLE_TEXT], const char *command)
{
    const size_t used = strlen(out);
    (void)snprintf(out + used, CUSTOM_ROLE_TEXT - used, "%s%s", used > 0 ? ", " : "", command);
}

static bool has_all(const struct custom_role *role, const struct composite *c)
{
    for (size_t i = 0; c->needs[i] != NULL; i++) {
        if (!has(role, c->needs[i])) {
            return false;
        }
    }
    return true;
}

const char *custom_role_text(const struct custom_role *role, char out[CUSTOM_ROLE_TEXT])
{
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        if (rows[i].help[0] != '\0' && has(role, rows[i].command)) {
            append(out, rows[i].command);
        }
    }
    for (size_t i = 0; i < COUNT(composites); i++) {
        const struct admin_row *own = admin_listener_find(composites[i].command);
        if ((own == NULL || own->help[0] == '\0') && has_all(role, &composites[i])) {
            append(out, composites[i].command);
        }
    }
    return out;
}

const char *custom_role_stored_text(const struct store_view *view,
                                    const char *name,
                                    char out[CUSTOM_ROLE_TEXT])
{
    struct custom_role role = { .count = 0 };
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    for (size_t i = 0; i < count; i++) {
        if (access_role_may(view, name, &rows[i])) {
            role.commands[role.count++] = wire_text(rows[i].command);
        }
    }
    return custom_role_text(&role, out);
}

/* -- reviewing ------------------------------------------------------------------------------- */

#define GROUP 12u

/* The commands that release 4db5461 stored for groups that now expand differently. */
static const struct {
    const char *finding, *commands[GROUP];
} old_groups[] = {
    { "'keyring' gave it keyring export and import",
      { "keyring create", "keyring delete", "keyring undelete", "keyring request", "keyring export",
        "keyring import", "keyring list", "keyring assign", "keyring unassign", "keyring roles",
        "keyring clients" } },
    { "'audit' does not let it read the log",
      { "audit status", "audit classes", "audit rotate", "audit note", "audit heads" } },
    { "'backup' does not let it restore",
      { "backup key", "backup create", "backup list", "backup delete" } },
};

static bool stores(const Ringkeep__AccountRoleRow *row, const char *command)
{
    return listed((const char *const *)row->commands, row->n_commands, command);
}

static bool stores_all(const Ringkeep__AccountRoleRow *row, const char *const *commands)
{
    for (; *commands != NULL; commands++) {
        if (!stores(row, *commands)) {
            return false;
        }
    }
    return true;
}

static enum err review(void *arg, struct bytes name, const Ringkeep__AccountRoleRow *row)
{
    struct admin_request *r = arg;
    char findings[CUSTOM_ROLE_TEXT] = "";
    char role[LIMIT_NAME + 1];
    (void)snprintf(role, sizeof role, "%.*s", (int)name.size, (const char *)name.data);
    for (size_t i = 0; i < COUNT(old_groups) && !stores(row, MARK); i++) {
        if (stores_all(row, old_groups[i].commands)) {
            append(findings, old_groups[i].finding);
        }
    }
    if (findings[0] != '\0') {
        admin_step(
            r,
            ADVICE("review-role", role,
                   RINGKEEP("account", "define-role", finding_word(role, "NAME"), "COMMANDS")),
            "review the role %s, which an earlier release defined: %.200s; to confirm or change "
            "it, ",
            role, findings);
    }
    return ERR_OK;
}

void custom_role_put_next(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(r->a->store, &view) == ERR_OK &&
        query_each_account_role(view, bytes_of(NULL, 0), review, r) != ERR_OK) {
        admin_step(r, ADVICE("read-roles", NULL, RINGKEEP("account", "roles")),
                   "the stored roles cannot be read; ");
    }
}

static enum err refuse_holder(void *role, struct bytes key, const Ringkeep__AccountRow *row)
{
    (void)key;
    REQUIRE(strcmp(row->role, role) != 0, ERR_REFUSED);
    return ERR_OK;
}

enum err custom_role_check_unused(const struct store_view *v, const char *role)
{
    return query_each_account(v, bytes_of(NULL, 0), refuse_holder, wire_text(role));
}
