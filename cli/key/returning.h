/* SPDX-License-Identifier: Apache-2.0 */
/* `key config --state` for a named key that is still being undeleted, copied or restored. */
#ifndef RINGKEEP_CLI_KEY_RETURNING_H
#define RINGKEEP_CLI_KEY_RETURNING_H

#include "cli/key/state.h"

/* If the command names such a key, tightens its state and prints the result, or refuses, and sets
 * *handled. `has_settings` says that the command also changes something else. */
enum err key_returning_config(struct cli *s,
                              const struct record_store *store,
                              const struct key_restriction *wanted,
                              bool has_settings,
                              bool *handled) MUST_USE;

#endif
