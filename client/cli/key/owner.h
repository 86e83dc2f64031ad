/* SPDX-License-Identifier: Apache-2.0 */
/* A key of the library with room for its authorization: --key-secret-file names the data
 * of its owner. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_OWNER_H
#define RINGKEEP_CLIENT_CLI_KEY_OWNER_H

#include "base/bytes.h"
#include "client/ringkeep.h"
#include "client/cli/cli.h"

struct key_owned {
    struct ringkeep_key key;
    uint8_t authorization[ID_SIZE];
};
/* Where the option is given; says what went wrong. */
enum err key_owner_authorize(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             struct key_owned *k) MUST_USE;
void key_owner_release(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const struct key_owned *k);

#endif
