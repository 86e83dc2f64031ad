/* SPDX-License-Identifier: Apache-2.0 */
/* The Auditor's key files: RSA or EC for an encrypted export, and X25519 for encrypted records. */
#ifndef RINGKEEP_CLI_AUDIT_KEYS_H
#define RINGKEEP_CLI_AUDIT_KEYS_H

#include "base/crypt/cms.h"
#include "cli/cli.h"
#include "proto/audit/cipher.h"

/* The keys of --decrypt-key. Start with zeros. */
struct audit_keys {
    struct keyfile_objects of_export;
    struct secret of_records;
    size_t count; /* keys in of_records */
};
/* Loads the keys unless they are loaded. Reports its errors. */
enum err audit_keys_load(struct cli *s, struct audit_keys *keys) MUST_USE;
void audit_keys_drop(struct audit_keys *keys);
/* Decrypts *line into `plain`, and points it there. ERR_WRONG_KEY: no key has this id. ERR_BAD_TAG.
 */
enum err audit_keys_decrypt(struct audit_keys *keys,
                            const char *id,
                            struct bytes *line,
                            uint8_t plain[AUDIT_PLAIN]) MUST_USE;
/* Loads the recipient of an export from --encrypt-to. The caller drops *out in any case. */
enum err audit_keys_recipient(struct cli *s, struct keyfile_objects *out) MUST_USE;
/* Reads the X25519 public key from --encrypt-to, which may also name the private key's file. */
enum err audit_keys_public(struct cli *s, uint8_t out[32]) MUST_USE;

#endif
