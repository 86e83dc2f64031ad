/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the member which commands an account may run, so that a user is refused before typing a
 * password. This is only a convenience: the member enforces the permissions. */
#include <string.h>

#include "admin.pb-c.h"
#include "cli/internal.h"
#include "proto/answer.h"

static const struct admin_call whoami = { .command = "whoami" };

enum err rights_fetch(struct cli *s, struct cli_reply *out)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_call(&link, &whoami, out), &link.failure);
}

/* Returns true if the command needs a password that no -pin-file or -pin-fd option supplies. */
static bool asks_for_password(const struct cli *s, const struct cli_command *row)
{
    for (const struct answer_login *l = row->logins; l->purpose != NULL; l++) {
        if (options_source(&s->options, l->purpose) == NULL ||
            (l->change && options_source(&s->options, "new") == NULL)) {
            return true;
        }
    }
    return false;
}

/* Sends the command without passwords, so that the member names the required role and records the
 * attempt. The undeclared argument `probe` keeps the command from running if the right was granted
 * in the meantime. Only ERR_ROLE counts as a refusal. */
static enum err probe_permission(struct cli *s, const struct cli_command *row)
{
    static const struct cli_extra probe = { .name = "probe", .text = "probe" };
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(s);
    struct admin_call call = {
        .command = row->name, .argument = s->argument, .extra = &probe, .extra_count = 1
    };
    struct answer_name name;
    const char *declared = row->arguments;
    while (call.argument_count < s->argument_count && answer_argument(&declared, &name) == ERR_OK) {
        call.argument_count++;
    }
    if (admin_call(&link, &call, &r) == ERR_ROLE) {
        return cli_report(s, ERR_ROLE, &link.failure);
    }
    return ERR_OK;
}

enum err rights_check(struct cli *s)
{
    REPLY_SCOPED asked = { 0 };
    struct admin_link link = cli_link(s);
    const struct cli_reply *rights = s->rights != NULL ? s->rights : &asked;
    const struct cli_command *row = command_admin(s->command->name);
    const bool is_root = s->options.via == NULL && !admin_socket_is_account();
    /* whoami omits commands without help. --keyring implies a client, which has no account. */
    if (is_root || row == NULL || row->help[0] == '\0' || s->options.keyring != NULL ||
        !asks_for_password(s, row)) {
        return ERR_OK;
    }
    if (s->rights == NULL && admin_call(&link, &whoami, &asked) != ERR_OK) {
        return ERR_OK; /* the command will report the error */
    }
    if (rights_have(rights, row->name)) {
        return ERR_OK;
    }
    return probe_permission(s, row);
}
