/* SPDX-License-Identifier: Apache-2.0 */
/* The `ringkeep` command. */
#include <string.h>

#include "base/os/command.h"
#include "cli/cli.h"

int main(int argc, char **argv)
{
    argv = os_command_start(argv);
    const char *slash = strrchr(argv[0], '/'), *name = slash == NULL ? argv[0] : slash + 1;
    /* a login shell's name starts with '-' */
    if (*name == '-') {
        name++;
    }
    if (strcmp(name, "ringkeep-shell") == 0) {
        return cli_login_shell(argc, argv, stdout, stderr);
    }
    return cli_main(argc, argv, stdout, stderr);
}
