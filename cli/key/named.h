/* SPDX-License-Identifier: Apache-2.0 */
/* For commands that create a named key. */
#ifndef RINGKEEP_CLI_KEY_NAMED_H
#define RINGKEEP_CLI_KEY_NAMED_H

#include "cli/cli.h"
#include "client/named/key.h"

/* Parses --type in either vocabulary of proto/table/key_type.def, or reports ERR_USAGE. out->type
 * gets its name in the transit API, or NULL without the option. */
enum err key_named_type(struct cli *s, struct ringkeep_named_params *out) MUST_USE;

#endif
