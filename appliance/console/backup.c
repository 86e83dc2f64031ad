/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a stored backup with `ringkeep backup verify`. */
#include <unistd.h>

#include "appliance/console/internal.h"

/* The backup exists and the account may read it. Refuses a name that could be a local path, because
 * the CLI would verify that file instead of the stored backup. */
static void on_readable(struct console_task *t, json_t *result)
{
    const char *name = console_text(t->in, "backup");
    (void)result;
    if (strchr(name, '/') != NULL || access(name, F_OK) == 0) {
        console_fail(t, ERR_USAGE, "backup",
                     "a file of this name is in the member's directory: check the backup on the "
                     "command line");
        return;
    }
    console_cli(t, json_pack("[s s s s]", "--", "backup", "verify", name), bytes_of(NULL, 0),
                console_cli_reply);
}

void console_backup_check(struct console_task *t)
{
    console_call(t, "backup read",
                 json_pack("{ss ss}", "backup", console_text(t->in, "backup"), "offset", "0"),
                 on_readable);
}
