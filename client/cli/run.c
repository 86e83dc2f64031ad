/* SPDX-License-Identifier: Apache-2.0 */
/* From the command line to an exit code. */
#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "base/syserr.h"
#include "client/cli/internal.h"
#include "client/cli/progress.h"

static char said[1024];

enum err cli_error(struct cli *s, enum err e, const char *format, ...)
{
    va_list arguments;
    e = e == ERR_IO && syserr_is_full(errno) ? ERR_FULL : e; /* no internal error */
    if (s->quiet) {
        return e;
    }
    va_start(arguments, format);
    (void)vsnprintf(said, sizeof(said), format, arguments);
    va_end(arguments);
    output_clean(said);
    progress_clear();
    (void)fprintf(s->err, "ringkeep: %s\n", said);
    return e;
}

const char *cli_last_error(void)
{
    return said;
}

static void help_command(struct cli *s, const struct cli_command *v)
{
    struct command_login login[CLI_LOGINS];
    size_t count = 0;
    (void)fprintf(s->out, "Usage: ringkeep %s%s%s [options]\n\n%s.\n\nExample: ringkeep %s\n\n",
                  v->name, v->arguments[0] == '\0' ? "" : " ", v->arguments, v->help, v->example);
    for (size_t n = 0; option_at(n) != NULL; n++) {
        if (option_is_own(v, option_at(n)->name)) {
            (void)fprintf(s->out, "  --%s %s\n", option_at(n)->name, option_at(n)->help);
        }
    }
    if (command_logins(v, login, &count) != ERR_OK) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        (void)fprintf(s->out, "  --%s-pin-file FILE or --%s-pin-fd N: %s%s (else asked for)\n",
                      login[i].purpose, login[i].purpose,
                      login[i].set && login[i].role != 0 ? "new " : "", password_name(&login[i]));
    }
}

/* A row of admin.def behind a local verb of the same name. */
static bool stands_behind(size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(command_at(i)->name, command_at(n)->name) == 0) {
            return true;
        }
    }
    return false;
}

static void help_all(struct cli *s)
{
    (void)fprintf(s->out, "ringkeep VERB .. [options]\n\n");
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const struct cli_command *v = command_at(n);
        if (v->help[0] != '\0' && !stands_behind(n)) {
            (void)fprintf(s->out, "  %-18s %s\n", v->name, v->help);
        }
    }
    (void)fprintf(s->out, "\nOptions\n");
    for (size_t n = 0; option_at(n) != NULL; n++) {
        (void)fprintf(s->out, "  --%-16s %s\n", option_at(n)->name, option_at(n)->help);
    }
    (void)fprintf(
        s->out,
        "  --PURPOSE-pin-file FILE, --PURPOSE-pin-fd N\n"
        "                     a password of the verb (see 'ringkeep help VERB'); FILE is 0600\n\n"
        "Exit codes: 0 ok, 1 refused, 2 usage, 3 unreachable, 4 authentication, 5 not found,\n"
        "6 exists, 7 not authorized, 8 trouble (status --check), 70 internal\n");
}

enum err cli_help(struct cli *s)
{
    size_t used = 0;
    if (s->argument_count == 0) {
        help_all(s);
        return ERR_OK;
    }
    const struct cli_command *v = command_find(s->argument, s->argument_count, &used);
    if (v == NULL) {
        return options_unknown(s, s->argument, s->argument_count);
    }
    help_command(s, v);
    return ERR_OK;
}

static enum err run_command(struct cli *s)
{
    if (s->options.version) {
        (void)fprintf(s->out, "ringkeep %s\n", RINGKEEP_VERSION);
        return ERR_OK;
    }
    if (s->options.help) {
        if (s->command->run == cli_help) {
            help_all(s);
        } else {
            help_command(s, s->command);
        }
        return ERR_OK;
    }
    TRY(rights_check(s));
    return s->command->run == NULL ? admin_command_run(s) : s->command->run(s);
}

int cli_run(struct cli *s, int argc, char **argv)
{
    said[0] = '\0';
    enum err e = options_parse(s, argc, argv);
    if (e == ERR_OK) {
        e = run_command(s);
    }
    if (e != ERR_OK && said[0] == '\0') {
        e = cli_error(s, e, "%s", syserr_text(e));
    }
    password_hint(s, e);
    if (e != ERR_OK && s->options.json) {
        output_failure(s, e);
    }
    if ((fflush(s->out) != 0 || ferror(s->out) != 0) && e == ERR_OK) {
        e = cli_error(s, ERR_IO, "standard output cannot be written: %s", strerror(errno));
    }
    if (e == ERR_OK && s->code != 0) {
        return s->code;
    }
    return e == ERR_OK && s->problem ? CLI_PROBLEM : cli_exit_code(e);
}

int cli_main(int argc, char **argv, FILE *out, FILE *err)
{
    struct cli s = { .out = out, .err = err };
    const int code = cli_run(&s, argc, argv);
    admin_socket_end();
    return code;
}
