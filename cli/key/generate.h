/* SPDX-License-Identifier: Apache-2.0 */
/* Generates a plain key, for `key create --label` and for commands that need a first key. */
#ifndef RINGKEEP_CLI_KEY_GENERATE_H
#define RINGKEEP_CLI_KEY_GENERATE_H

#include "cli/cli.h"
#include "client/include/ringkeep.h"

struct key_generation {
    ringkeep_object_cb each; /* receives the key's objects, unless it is NULL */
    void *arg;
    bool reused; /* result: --if-absent found the key */
};
/* Logs in to the keyring of the first argument, and generates the key that the options describe.
 * Reports errors, and prints nothing else. */
enum err key_generate(struct cli *s, struct key_generation *g) MUST_USE;
/* Generates the key like key_generate, and lists its objects. */
enum err key_generate_and_list(struct cli *s) MUST_USE;

#endif
