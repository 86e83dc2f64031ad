/* SPDX-License-Identifier: Apache-2.0 */
/* Presents the recovery shares to the core for a command that opens no backup. */
#include "admin.pb-c.h"
#include "client/cli/backup/backup.h"
#include "proto/role.h"

static enum err present(struct cli *s, struct cli_request *l)
{
    REPLY_SCOPED r = { 0 };
    PASSWORD_SCOPED po = { .size = 0 };
    PASSWORD_SCOPED shares = { .size = 0 };
    struct backup_file_info given = { .share_manifest.count = LIMIT_SHARES };
    /* More shares than the threshold give the same secret. */
    given.share_manifest.needed =
        (uint8_t)(s->options.share_count < LIMIT_SHARES_NEEDED ? s->options.share_count
                                                               : LIMIT_SHARES_NEEDED);
    for (unsigned i = 0; i < LIMIT_SHARES; i++) {
        (void)snprintf(given.share_manifest.row[i].holder,
                       sizeof given.share_manifest.row[i].holder, "holder %u", i + 1);
    }
    TRY(backup_shares(s, &given, &shares));
    TRY(password_get(s, "po", "PO password", false, &po));
    TRY(cli_request_seal(s, l, "po", ROLE_PO, false, &po));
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
        e = present(s, l);
    }
    bytes_wipe(l, sizeof *l);
    return e;
}
