/* SPDX-License-Identifier: Apache-2.0 */
/* The `ringkeep` command. */
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "client/cli/cli.h"

int main(int argc, char **argv)
{
    const struct rlimit none = { 0, 0 };
    (void)setrlimit(RLIMIT_CORE, &none); /* a core dump could contain passwords */
#ifndef RINGKEEP_ASAN                    /* ASan's leak check needs ptrace */
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
#endif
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
