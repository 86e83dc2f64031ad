/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts audit records to the Auditor's X25519 key, and decrypts them
 * (docs/internals/audit-format.md). An encrypted record is still a numbered line, so it is verified
 * like any other, and it can be decrypted without its neighbors. One thread for each struct. */
#ifndef RINGKEEP_PROTO_AUDIT_CIPHER_H
#define RINGKEEP_PROTO_AUDIT_CIPHER_H

#include "base/crypt/crypt.h"
#include "proto/audit/audit.h"

#define AUDIT_KEY_TEXT (2 * AUDIT_KEY_ID + 1)
#define AUDIT_PLAIN 2816u /* the longest record whose encrypted form fits a line */

/* The key that one batch of records is encrypted with. Start with zeros, and wipe it after use. */
struct audit_cipher {
    bool ready;
    uint8_t share[32], key[CRYPT_KEY];
};

void audit_key_id(const uint8_t public_key[32], uint8_t out[AUDIT_KEY_ID]);
char *audit_key_text(const uint8_t public_key[32], char out[AUDIT_KEY_TEXT]);
/* Generates a batch key. ERR_REFUSED: nothing can be encrypted to this public key. */
enum err audit_cipher_begin(struct audit_cipher *c, const uint8_t public_key[32]) MUST_USE;
/* Replaces a record's line by its encrypted form, generating a batch key if `c` has none. */
enum err audit_encrypt(struct audit_cipher *c,
                       const uint8_t public_key[32],
                       char line[LIMIT_AUDIT_LINE],
                       size_t *size) MUST_USE;

/* Returns true if the line is an encrypted record, and then the id of the key that decrypts it. */
bool audit_is_encrypted(struct bytes line, char key_id[AUDIT_KEY_TEXT]);
/* Recovers a record's line. `c` caches the last batch key of this private key. ERR_BAD_TAG: the
 * line was modified. Anyone can encrypt, so only the seals prove who wrote a record. */
enum err audit_decrypt(struct audit_cipher *c,
                       const uint8_t private_key[32],
                       struct bytes line,
                       uint8_t out[AUDIT_PLAIN],
                       size_t *size) MUST_USE;

#endif
