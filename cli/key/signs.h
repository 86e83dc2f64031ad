/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for signs that a key is still needed, before a command destroys or restricts it. A failure
 * to read one adds no sign, and never stops the command. */
#ifndef RINGKEEP_CLI_KEY_SIGNS_H
#define RINGKEEP_CLI_KEY_SIGNS_H

#include "cli/loss.h"
#include "client/named/record.h"
#include "client/include/ringkeep_named.h"

/* The loss of the key that argument `at` names, in the keyring of the first argument. */
struct loss key_signs_begin(const struct cli *s, size_t at, const char *label);
/* Adds a recent use of these objects or a refused attempt, and whether KMIP needs one. */
void key_signs_add(struct loss *l, const struct record_store *store, struct bytes ids);
/* The same for a named key's versions up to `last`. */
void key_signs_add_versions(struct loss *l,
                            const struct record_store *store,
                            const struct ringkeep_named *key,
                            uint32_t last);
/* Marks a destruction as recoverable if the keyring has a grace period. Call it last. */
void key_signs_add_grace(struct loss *l, const struct record_store *store);

#endif
