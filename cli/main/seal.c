/* SPDX-License-Identifier: Apache-2.0 */
/* `seal` builds the request for any member command, and prints it for REST instead of sending it.
 * REST users thus supply passwords by the same rules, and they leave this process sealed to the
 * core. */
#include <string.h>

#include "cli/health/production.h"
#include "cli/internal.h"
#include "cli/main/outputs.h"

enum err cli_seal(struct cli *s)
{
    struct cli inner = *s;
    size_t used = 0;
    inner.command = command_find(s->argument, s->argument_count, &used);
    if (inner.command == NULL) {
        return options_unknown(s, s->argument, s->argument_count);
    }
    if (command_admin(inner.command->name) == NULL) {
        return cli_error(s, ERR_USAGE, "'%s' runs locally and has no REST route",
                         inner.command->name);
    }
    inner.argument_count = s->argument_count - used;
    memmove(inner.argument, s->argument + used, inner.argument_count * sizeof(s->argument[0]));
    TRY(status_select(&inner));
    TRY(arguments_resolve(&inner));
    inner.seals = true;
    TRY(options_check(&inner));
    TRY(outputs_check(&inner));
    const enum err e = cli_dispatch(&inner);
    if (inner.sealed) {
        return ERR_OK;
    }
    return e;
}
