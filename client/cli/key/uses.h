/* SPDX-License-Identifier: Apache-2.0 */
/* Use counts of a keyring's keys, of all members together, for lists of keys. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_USES_H
#define RINGKEEP_CLIENT_CLI_KEY_USES_H

#include "client/link/internal.h"
#include "client/cli/internal.h"

struct key_uses {
    struct ringkeep_use_count *row; /* by object id */
    size_t count, capacity;
    bool counted; /* the keyring's policy asks for it */
};
#define KEY_USES_SCOPED __attribute__((cleanup(key_uses_drop))) struct key_uses
void key_uses_drop(struct key_uses *u);
/* Says on standard error what is missing. */
enum err key_uses_ask(struct cli *s,
                      struct ringkeep_client *c,
                      const uint8_t keyring_id[ID_SIZE],
                      struct key_uses *out) MUST_USE;
/* A key that no member has used: count 0. */
struct ringkeep_use_count key_uses_of(const struct key_uses *u, const uint8_t object_id[ID_SIZE]);

#endif
