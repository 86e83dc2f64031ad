/* SPDX-License-Identifier: Apache-2.0 */
/* Manages a keyring's STC identities, for the command line. Requires a KRSO login with STC. */
#ifndef RINGKEEP_CLIENT_STC_IDENTITIES_H
#define RINGKEEP_CLIENT_STC_IDENTITIES_H

#include "client/include/ringkeep.h"
#include "proto/stc/message.h"

/* Turns STC on whatever the configuration says. Call it directly after ringkeep_open. */
void client_stc_enable(struct ringkeep_client *c);
/* Returns the hash of the public key that this client uses for the keyring's cluster. */
const uint8_t *client_stc_fingerprint(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);
/* Registers the key under this name, or revokes it if name is NULL. */
enum err client_stc_set(struct ringkeep_client *c,
                        const uint8_t keyring_id[ID_SIZE],
                        const uint8_t fingerprint[STC_FINGERPRINT],
                        const char *name) MUST_USE;

struct stc_identity {
    uint8_t fingerprint[STC_FINGERPRINT];
    char name[LIMIT_NAME + 1];
};
struct stc_identities {
    size_t count;
    struct stc_identity row[LIMIT_STC_IDENTITIES];
};
enum err client_stc_list(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         struct stc_identities *out) MUST_USE;

#endif
