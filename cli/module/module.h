/* SPDX-License-Identifier: Apache-2.0 */
/* The work of the module commands, which `module test` also does. These functions report their
 * errors and print no result. They take the module and keyring from s->argument, as their commands
 * do. */
#ifndef RINGKEEP_CLI_MODULE_MODULE_H
#define RINGKEEP_CLI_MODULE_MODULE_H

#include "cli/internal.h"

/* Signs the code with --ssh-key, for the limits of --fuel and --memory. */
enum err module_sign_code(struct cli *s, struct bytes code, struct buf *file) MUST_USE;
/* Loads a signed module, which must be from --publisher. */
enum err module_load_signed(struct cli *s, struct bytes encoded, struct cli_reply *r) MUST_USE;
/* Calls the module. `hex` receives its output as a string. */
enum err module_call_hex(struct cli *s, struct bytes input, struct secret *hex) MUST_USE;

#endif
