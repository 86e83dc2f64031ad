/* SPDX-License-Identifier: Apache-2.0 */
/* Key usage counts for key listings, summed over all members. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_USES_H
#define RINGKEEP_CLIENT_CLI_KEY_USES_H

#include "client/link/internal.h"
#include "client/cli/internal.h"

struct key_uses {
    struct ringkeep_use_count *row; /* sorted by object id */
    size_t count, capacity;
    bool counted; /* the keyring's count_uses policy is on */
};
#define KEY_USES_SCOPED __attribute__((cleanup(key_uses_drop))) struct key_uses
void key_uses_drop(struct key_uses *u);
/* Fetches the counts. Warns on standard error if counting is off or members did not answer. */
enum err key_uses_fetch(struct cli *s,
                        struct ringkeep_client *c,
                        const uint8_t keyring_id[ID_SIZE],
                        struct key_uses *out) MUST_USE;
/* Returns a key's usage. The count is 0 if no member has used the key. */
struct ringkeep_use_count key_uses_of(const struct key_uses *u, const uint8_t object_id[ID_SIZE]);

#endif
