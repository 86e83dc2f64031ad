/* SPDX-License-Identifier: Apache-2.0 */
/* `check` and `cluster recover` work on a stopped member. Client code cannot read a store, so they
 * run ringkeepd (appliance/check.h, appliance/recover.h). It is found next to this executable or at
 * its installed relative path, for any PREFIX. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "base/text.h"
#include "client/config.h"
#include "cli/backup/backup.h"
#include "cli/internal.h"
#include "client/base/limits.h"

#define CONFIG_SIZE 1048576u

static bool is_in(const char *directory, size_t size, const char *name, char out[PATH_MAX])
{
    char real[PATH_MAX], given[PATH_MAX];
    (void)snprintf(given, sizeof(given), "%.*s", (int)size, directory);
    return realpath(given, real) != NULL &&
           snprintf(out, PATH_MAX, "%s/%s", real, name) < PATH_MAX && access(out, F_OK) == 0;
}

bool cli_has_program(const char *name, char out[CLI_PATH])
{
    char own[PATH_MAX] = "", libexec[PATH_MAX + 32];
    (void)program_directory(own);
    (void)snprintf(libexec, sizeof(libexec), "%s/../libexec/ringkeep", own);
    if (is_in(own, strlen(own), name, out) || is_in(libexec, strlen(libexec), name, out)) {
        return true;
    }
    for (const char *at = getenv("PATH"); at != NULL && *at != '\0'; at += strspn(at, ":")) {
        const size_t entry = strcspn(at, ":");
        if (is_in(at, entry, name, out)) {
            return true;
        }
        at += entry;
    }
    return false;
}

enum err cli_find_program(struct cli *s, const char *name, char out[CLI_PATH])
{
    char own[PATH_MAX] = "this executable's directory";
    if (cli_has_program(name, out)) {
        return ERR_OK;
    }
    (void)program_directory(own);
    return cli_error(s, ERR_NOTFOUND,
                     "cannot find %s in %s, in ../libexec/ringkeep relative to it, or in PATH: "
                     "install it, or run the ringkeep command installed with it",
                     name, own);
}

/* Replaces this process with the Ringkeep program argv[0]. Returns only on failure. */
static enum err exec_program(struct cli *s, char *const argv[])
{
    char path[PATH_MAX];
    TRY(cli_find_program(s, argv[0], path));
    (void)fflush(NULL);
    (void)execv(path, argv);
    return cli_error(s, ERR_IO, "%s: %s", path, strerror(errno));
}

static char *argument(const char *text)
{
    return (char *)(uintptr_t)text; /* execv only reads it */
}

/* Tells a client's configuration from a member's by its [client] and [cluster] sections. */
static bool is_client_config(const char *path)
{
    BUF_SCOPED text = { 0 };
    struct failure unread;
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || strlen(path) >= CLIENT_PATH ||
        input_read_text(&unread, path, CONFIG_SIZE, &text) != ERR_OK) {
        return false;
    }
    for (char *rest = (char *)text.data; rest != NULL;) {
        const char *line = text_trim(strsep(&rest, "\n"));
        if (strncasecmp(line, "[cluster", 8) == 0 || strncasecmp(line, "[client]", 8) == 0) {
            return true;
        }
    }
    return false;
}

static enum err check_client_config(struct cli *s, const char *path)
{
    struct client_config config;
    struct cli_fields a;
    char text[1536];
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        const enum err e = client_config_read(path, i, &config, text, sizeof(text));
        if (e != ERR_OK && e != ERR_NOTFOUND) {
            return cli_error(s, e, "%s", text);
        }
    }
    cli_fields_begin(&a);
    cli_fields_text(&a, "configuration", "valid");
    cli_fields_text(&a, "result", "sound");
    return cli_fields_show(s, &a);
}

enum err cli_check(struct cli *s)
{
    if (is_client_config(s->argument[0])) {
        return check_client_config(s, s->argument[0]);
    }
    char *const argv[] = { argument("ringkeepd"), argument("--check"), argument(s->argument[0]),
                           output_is_json(s) ? argument("--json") : NULL, NULL };
    return exec_program(s, argv);
}

enum err cli_cluster_recover(struct cli *s)
{
    /* Without the confirmation code, ringkeepd only reports the state, which serves as the dry
     * run. */
    const bool confirms = s->argument_count > 1 && !s->options.dry_run;
    char *json = output_is_json(s) ? argument("--json") : NULL;
    char *const argv[] = { argument("ringkeepd"),
                           argument("--config"),
                           argument(s->argument[0]),
                           argument("--recover"),
                           confirms ? argument(s->argument[1]) : json,
                           confirms ? json : NULL,
                           NULL };
    return exec_program(s, argv);
}
