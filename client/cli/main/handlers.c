/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the commands of local.def to their handlers. */
#include <string.h>

#include "client/cli/internal.h"

static const struct {
    const char *name;
    cli_command_cb run;
} handlers[] = {
#define LOCAL(name, handler, ...) { name, handler },
#define WRAP(name, handler, options) { name, handler },
#include "client/cli/local.def"
#undef LOCAL
#undef WRAP
};

enum err cli_dispatch(struct cli *s)
{
    for (size_t i = 0; i < sizeof handlers / sizeof handlers[0]; i++) {
        if (strcmp(handlers[i].name, s->command->name) == 0) {
            return handlers[i].run(s);
        }
    }
    return admin_command_run(s);
}
