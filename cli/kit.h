/* SPDX-License-Identifier: Apache-2.0 */
/* The option --kit. */
#ifndef RINGKEEP_CLI_KIT_H
#define RINGKEEP_CLI_KIT_H

#include "host/kit.h"
#include "cli/internal.h"

#define KIT_TITLE "Recovery kit of the Ringkeep cluster" /* begins its KIT_README */

/* Whether this path, which need not exist, is in a kit. A secrets file alone makes no kit. */
bool kit_encloses(const char *path, char kit[PATH_MAX]);

/* Both functions do nothing without --kit. */
/* Refuses a directory that is not a kit, and makes its secrets file the default of --secrets. */
enum err kit_open(struct cli *s) MUST_USE;
/* Stores the password of a keyring's role, unless it is empty. */
enum err kit_add_password(struct cli *s,
                          const char *keyring,
                          unsigned role,
                          const struct cli_password *p) MUST_USE;

#endif
