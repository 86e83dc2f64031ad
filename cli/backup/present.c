/* SPDX-License-Identifier: Apache-2.0 */
/* Presents the recovery shares to the core for a command that opens no backup. */
#include "admin.pb-c.h"
#include "cli/backup/backup.h"
#include "proto/role.h"

/* The PO's password is a new one if `resets` is set, and otherwise the current one. */
static enum err present(struct cli *s, struct cli_request *l, bool resets)
{
    REPLY_SCOPED r = { 0 };
    PASSWORD_SCOPED po = { .size = 0 };
    PASSWORD_SCOPED shares = { .size = 0 };
    TRY(backup_shares(s, NULL, &shares));
    TRY(password_get(s, "po", "PO password", resets, &po));
    TRY(cli_request_seal(s, l, "po", ROLE_PO, resets, &po));
    TRY(cli_request_seal(s, l, "shares", 0, true, &shares));
    TRY(admin_socket_ask(s, &l->m, &r));
    return output_reply(s, &r);
}

enum err backup_present_shares(struct cli *s, struct cli_request *l)
{
    /* A dry run needs no shares, and the request in `l` would take effect. */
    enum err e;
    if (s->options.dry_run) {
        e = admin_command_run(s);
    } else {
        e = present(s, l, false);
    }
    bytes_wipe(l, sizeof *l);
    return e;
}

enum err cli_po_reset(struct cli *s)
{
    struct cli_request l;
    TRY(cli_request_begin(s, &l, s->command->name));
    const enum err e = present(s, &l, true);
    bytes_wipe(&l, sizeof l);
    return e;
}
