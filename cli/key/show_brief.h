/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a key on a terminal, without --verbose. */
#ifndef RINGKEEP_CLI_KEY_SHOW_BRIEF_H
#define RINGKEEP_CLI_KEY_SHOW_BRIEF_H

#include <jansson.h>

#include "cli/cli.h"

/* Prints the fields that a pipe would get, in a reader's words. It changes `fields`. */
void key_show_brief(const struct cli *s, json_t *fields);

#endif
