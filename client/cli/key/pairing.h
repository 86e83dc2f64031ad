/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a key, its public key and its certificates the same CKA_ID. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_PAIRING_H
#define RINGKEEP_CLIENT_CLI_KEY_PAIRING_H

#include "client/cli/internal.h"

/* Puts the CKA_ID of the stored key, if there is one, into each of up to KEYFILE_ITEMS certificate
 * templates. Reads the whole keyring once, and reports its errors. */
enum err key_pair_certificates(struct cli *s,
                               struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE],
                               struct buf *const *templates,
                               size_t count) MUST_USE;

#endif
