/* SPDX-License-Identifier: Apache-2.0 */
/* `cluster suite`, which can take the recovery shares so that backups use suite 2. */
#include "admin.pb-c.h"
#include "cli/ask.h"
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
    struct cli_ask ask = ask_command(s, s->command->name);
    if (s->options.share_count > 0 && !s->options.dry_run) {
        return with_shares(s);
    }
    ask_flag(&ask, "require", s->options.require);
    return ask_and_print(s, &ask);
}
