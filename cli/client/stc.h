/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `client register` that --stc adds. */
#ifndef RINGKEEP_CLI_CLIENT_STC_H
#define RINGKEEP_CLI_CLIENT_STC_H

#include "cli/internal.h"

/* Registers an STC identity with the keyring, as its KRSO. If `key` is NULL, this client's own key
 * is used. */
enum err cli_stc_add(struct cli *s,
                     const char *keyring,
                     const char *name,
                     const char *key) MUST_USE;
/* Checks that the new client's configuration enables STC. With --keyring, also assigns that keyring
 * and registers the client's key with it. */
enum err cli_stc_set_up(struct cli *s, const char *directory) MUST_USE;

#endif
