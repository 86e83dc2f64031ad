/* SPDX-License-Identifier: Apache-2.0 */
/* `cluster suite`, which can take the recovery shares so that backups use suite 2. */
#include "admin.pb-c.h"
#include "cli/backup/backup.h"

static enum err with_shares(struct cli *s)
{
    struct cli_request l;
    TRY(cli_request_begin(s, &l, s->command->name));
    cli_request_text(&l, "suite", s->argument[0]);
    if (s->options.require) {
        cli_request_text(&l, "require", "yes");
    }
    return backup_present_shares(s, &l);
}

enum err cli_cluster_suite(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin(s->command->name),
                           .argument = s->argument,
                           .argument_count = s->argument_count };
    if (s->options.share_count > 0 && !s->options.dry_run) {
        return with_shares(s);
    }
    if (s->options.require) {
        ask.extra[ask.extra_count++] = (struct cli_extra){ .name = "require", .text = "yes" };
    }
    TRY(admin_command_ask(s, &ask, &r));
    return output_reply(s, &r);
}
