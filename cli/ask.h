/* SPDX-License-Identifier: Apache-2.0 */
/* Builds and sends the request of an administrative command (admin_command.c). */
#ifndef RINGKEEP_CLI_ASK_H
#define RINGKEEP_CLI_ASK_H

#include "cli/internal.h"

/* The request of this row of admin.def, with the command line's arguments. */
struct cli_ask ask_command(const struct cli *s, const char *name);
/* Each adds an argument to the request. A NULL text and a false flag add none. */
void ask_text(struct cli_ask *ask, const char *name, const char *text);
void ask_flag(struct cli_ask *ask, const char *name, bool set);
void ask_data(struct cli_ask *ask, const char *name, struct bytes data);
/* Calls admin_command_ask, and prints the reply. */
enum err ask_and_print(struct cli *s, const struct cli_ask *ask) MUST_USE;

#endif
