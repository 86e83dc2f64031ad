/* SPDX-License-Identifier: Apache-2.0 */
/* check and cluster recover: the member does not run, and nothing of the client knows a
 * store, so the daemon's program does it (appliance/check.h, appliance/recover.h). It lies
 * beside this one, or where `make install` puts it from here, whatever PREFIX was. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/shell/parts.h"

static const char *const places[] = { "ringkeepd", "../libexec/ringkeep/ringkeepd" };

/* Does not return where one is there and starts. */
static enum err become(struct shell *s, char *const argv[])
{
    char path[PATH_MAX + 64];
    const ssize_t size = readlink("/proc/self/exe", path, PATH_MAX);
    char *name = NULL;
    if (size > 0) {
        path[size] = '\0';
        name = strrchr(path, '/');
    }
    (void)fflush(NULL);
    for (size_t i = 0; name != NULL && i < sizeof(places) / sizeof(places[0]); i++) {
        (void)snprintf(name + 1, sizeof(path) - (size_t)(name + 1 - path), "%s", places[i]);
        (void)execv(path, argv);
        if (errno != ENOENT && errno != ENOTDIR) {
            return shell_say(s, ERR_IO, "%s: %s", path, strerror(errno));
        }
    }
    (void)execvp(argv[0], argv); /* on the path */
    if (name != NULL) {
        *name = '\0';
    }
    return shell_say(s, ERR_NOTFOUND,
                     "the program ringkeepd is neither in %s, nor in ../libexec/ringkeep from there, nor "
                     "on the path: install it, or run the ringkeep command that lies beside it",
                     name == NULL ? "this program's folder" : path);
}

static char *word(const char *text)
{
    return (char *)(uintptr_t)text; /* execv does not write */
}

enum err shell_check(struct shell *s)
{
    char *const argv[] = { word("ringkeepd"), word("--check"), word(s->argument[0]),
                           s->options.json ? word("--json") : NULL, NULL };
    return become(s, argv);
}

enum err shell_cluster_recover(struct shell *s)
{
    /* Without the confirmation code it only reports, which is the dry run. */
    const bool confirms = s->argument_count > 1 && !s->options.dry_run;
    char *const argv[] = { word("ringkeepd"), word("--config"), word(s->argument[0]),
                           word("--recover"), confirms ? word(s->argument[1]) : NULL, NULL };
    return become(s, argv);
}
