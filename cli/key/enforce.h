/* SPDX-License-Identifier: Apache-2.0 */
/* `key config --enforce`, and the clients that a stricter rule stops. */
#ifndef RINGKEEP_CLI_KEY_ENFORCE_H
#define RINGKEEP_CLI_KEY_ENFORCE_H

#include "cli/internal.h"
#include "client/named/configure.h"

/* Binds the key that the command names, or every key of its keyring. Reports its errors. */
enum err key_enforce(struct cli *s) MUST_USE;
/* Warns of each client that has recently used a version in this array of struct named_stop. */
void key_warn_of_stopped(struct cli *s,
                         const struct record_store *store,
                         const struct ringkeep_named *key,
                         struct bytes stops);

#endif
