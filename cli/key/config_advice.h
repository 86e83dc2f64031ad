/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a `key config` command that the user can paste. */
#ifndef RINGKEEP_CLI_KEY_CONFIG_ADVICE_H
#define RINGKEEP_CLI_KEY_CONFIG_ADVICE_H

#include "cli/internal.h"

/* Writes one indented line to standard error, for this key of the command's keyring. The formatted
 * options each begin with a blank, and are not quoted. */
void key_config_advise(const struct cli *s, const char *key, const char *options, ...)
    __attribute__((format(printf, 3, 4)));

#endif
