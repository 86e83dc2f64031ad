/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one command line: parses it, calls the command, and maps the result to an exit code. */
#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "base/syserr.h"
#include "cli/main/help.h"
#include "cli/internal.h"
#include "cli/main/outputs.h"

static enum err run_command(struct cli *s)
{
    if (s->options.version) {
        return output_result(s, json_pack("{ss}", "version", RINGKEEP_VERSION), "ringkeep %s\n",
                             RINGKEEP_VERSION);
    }
    if (s->options.help) {
        return cli_help(s);
    }
    TRY(outputs_check(s));
    return cli_execute(s);
}

int cli_run(struct cli *s, int argc, char **argv)
{
    cli_forget_error();
    const bool json = options_name_json(argv, (size_t)argc);
    enum err e = options_parse(s, argc, argv);
    /* Parsing stops at the first error, which may precede --json. */
    if (e != ERR_OK && json) {
        s->options.json = true;
    }
    if (e == ERR_OK) {
        e = run_command(s);
    }
    if (e != ERR_OK && cli_last_error()[0] == '\0') {
        e = cli_error(s, e, "%s", syserr_text(e));
    }
    password_hint(s, e);
    if (e != ERR_OK) {
        output_failure(s, e);
    }
    if ((fflush(s->out) != 0 || ferror(s->out) != 0) && e == ERR_OK) {
        e = cli_error(s, ERR_IO, "cannot write to standard output: %s", strerror(errno));
    }
    if (e == ERR_OK && s->code != 0) {
        return s->code;
    }
    if (e == ERR_OK && s->problem) {
        return CLI_PROBLEM;
    }
    return cli_exit_code(e);
}
