/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a key command takes its keyring from RINGKEEP_KEYRING, and its password from
 * RINGKEEP_PIN_FILE (docs/reference/configuration.md). Nothing else reads these variables. */
#ifndef RINGKEEP_CLI_ENVIRONMENT_H
#define RINGKEEP_CLI_ENVIRONMENT_H

#include "cli/cli.h"

/* Whether this is a key command, to which the variables apply. */
bool environment_applies(const struct cli_command *v);
/* Sets *keyring if the command line lacks its first argument and the variable supplies it.
 * `required` counts the command's required arguments. Reports ERR_USAGE instead of guessing. */
enum err environment_keyring(struct cli *s, size_t required, const char **keyring) MUST_USE;
/* Returns the password file for a login of the command as `role`, or NULL. `usual` is the role in
 * the client's configuration. */
const char *environment_pin_file(struct cli *s, unsigned role, unsigned usual);
/* Returns the file that a key command must not overwrite, or NULL. */
const char *environment_protected_file(const struct cli *s);

#endif
