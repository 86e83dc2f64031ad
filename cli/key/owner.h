/* SPDX-License-Identifier: Apache-2.0 */
/* A key reference with storage for its authorization. --key-secret-file supplies the key's
 * authorization data. */
#ifndef RINGKEEP_CLI_KEY_OWNER_H
#define RINGKEEP_CLI_KEY_OWNER_H

#include "base/bytes.h"
#include "client/include/ringkeep.h"
#include "cli/cli.h"

struct key_owned {
    struct ringkeep_key key;
    uint8_t authorization[ID_SIZE];
};
/* Authorizes the key if --key-secret-file is given, and reports failures. */
enum err key_owner_authorize(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             struct key_owned *k) MUST_USE;
void key_owner_release(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const struct key_owned *k);

#endif
