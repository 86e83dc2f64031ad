/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the commands of local.def to their handlers. */
#include <string.h>

#include "cli/internal.h"
#include "cli/main/help.h"
#include "cli/quorum.h"

static const struct {
    const char *name;
    cli_command_cb run;
} handlers[] = {
#define LOCAL(name, handler, ...) { name, handler },
#define CLIENT LOCAL
#define WRAP(name, handler, options) { name, handler },
#include "cli/local.def"
#undef LOCAL
#undef CLIENT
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

enum err cli_execute(struct cli *s)
{
    if (s->options.kmip && option_is_own(s->command, "kmip")) {
        return cli_app_kmip(s);
    }
    if (s->options.transit && option_is_own(s->command, "transit")) {
        return cli_app_transit(s); /* it needs neither a member nor an account */
    }
    TRY(rights_check(s));
    TRY(ped_check_options(s));
    enum err e = cli_dispatch(s);
    while (ped_repeats(s, &e)) { /* rerun once the key holders have answered */
        e = cli_dispatch(s);
    }
    ped_finish(s, e);
    return e;
}

int cli_main(int argc, char **argv, FILE *out, FILE *err)
{
    struct cli s = { .out = out, .err = err };
    if (argc == 3 && strcmp(argv[1], COMPLETE_COMMAND) == 0) {
        return complete_line(argv[2], out) ? 0 : 1;
    }
    const int code = cli_run(&s, argc, argv);
    admin_socket_end();
    return code;
}
