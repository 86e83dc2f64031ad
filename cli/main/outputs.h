/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a command may write to the paths on its command line. */
#ifndef RINGKEEP_CLI_MAIN_OUTPUTS_H
#define RINGKEEP_CLI_MAIN_OUTPUTS_H

#include "cli/cli.h"

/* A row of outputs.def, which explains the fields. */
struct output_row {
    const char *command, *option;
    enum { OUTPUT_RESULT, OUTPUT_REPLACING, OUTPUT_REVERSIBLE, OUTPUT_ONCE, OUTPUT_DIRECTORY } kind;
    const char *no_dash, *files, *inputs;
};
/* Iterates over the command's rows. *n starts at 0. Returns NULL at the end. */
const struct output_row *outputs_next(const struct cli_command *v, size_t *n);

/* Call before the handler. Reports ERR_EXISTS if an output is another file of the same command,
 * ERR_USAGE for a "-" that cannot mean standard output, and ERR_REFUSED for an only copy that would
 * be lost. It changes no file. */
enum err outputs_check(struct cli *s) MUST_USE;

#endif
