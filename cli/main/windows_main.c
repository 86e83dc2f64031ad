/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep.exe`, which has only the client commands. This file takes the place of those that
 * cli/windows.txt leaves out. */
#include "base/os/command.h"
#include "cli/health/doctor.h"
#include "cli/health/production.h"
#include "cli/location_warning.h"
#include "cli/quorum.h"

const bool cli_administers = false;

static const struct {
    const char *name;
    cli_command_cb run;
} handlers[] = {
    { "keyring roles", cli_keyring_roles_as_client },
#define CLIENT(name, handler, ...) { name, handler },
#define LOCAL(...)
#define WRAP(...)
#include "cli/local.def"
};

enum err cli_execute(struct cli *s)
{
    for (size_t i = 0; i < sizeof handlers / sizeof handlers[0]; i++) {
        if (command_is(s->command, handlers[i].name)) {
            return handlers[i].run(s);
        }
    }
    return options_unavailable(s, s->command->name);
}

/* `status` is an administrative command. */
enum err status_select(struct cli *s)
{
    (void)s;
    return ERR_OK;
}

/* Key holders replace only the passwords of administrative commands. */
bool ped_replaces(const struct cli *s, const char *purpose)
{
    (void)s;
    (void)purpose;
    return false;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): quorum.h declares it */
enum err ped_replacement(struct cli *s,
                         const char *purpose,
                         struct cli_password *out,
                         uint8_t *owner_id)
{
    (void)purpose;
    (void)out;
    (void)owner_id;
    return options_unavailable(s, "--ped");
}

/* On Windows, even an administrator cannot become another user without that user's password. */
void doctor_as_owner(struct doctor *d,
                     const char *path,
                     void (*check)(struct doctor *d, const char *path))
{
    check(d, path);
}

/* base/location.c knows only the file systems of Linux. */
enum err output_check_location(struct cli *s, const char *path)
{
    (void)s;
    (void)path;
    return ERR_OK;
}

const char *output_location_risk(const char *path)
{
    (void)path;
    return NULL;
}

int main(int argc, char **argv)
{
    struct cli s = { .out = stdout, .err = stderr };
    argv = os_command_start(argv);
    if (argv == NULL) {
        return cli_exit_code(
            cli_error(&s, ERR_USAGE, "an argument is not valid Unicode; type it again"));
    }
    argc = 0;
    while (argv[argc] != NULL) {
        argc++;
    }
    return cli_run(&s, argc, argv);
}
