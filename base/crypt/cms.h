/* SPDX-License-Identifier: Apache-2.0 */
/* Encryption of files to a public key: CMS AuthEnvelopedData (RFC 5083) with AES-256-GCM, and
 * RSA-OAEP or ECDH for the content key. `openssl cms -decrypt -inform DER` decrypts such files. For
 * the CLI only; not thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_CMS_H
#define RINGKEEP_BASE_CRYPT_CMS_H

#include <stdio.h>

#include "base/crypt/x509_keyfile.h"

/* Loads a private key, or a certificate or public key to encrypt to. Returns ERR_DATA_INVALID if
 * the file contains no such key, ERR_ALGORITHM if the key is neither EC nor RSA of at least 2048
 * bits, and ERR_PIN_INCORRECT for a wrong password. The caller drops *out in any case. */
enum err cms_key_load(struct bytes file,
                      bool is_private,
                      keyfile_password_cb ask,
                      void *arg,
                      struct keyfile_objects *out) MUST_USE;
void cms_key_drop(struct keyfile_objects *key);
/* Extracts an X25519 key, for which cms_key_load has returned ERR_ALGORITHM. private_key is NULL or
 * has 32 bytes. Returns false for any other key. */
bool cms_key_x25519(const struct keyfile_objects *k, uint8_t public_key[32], uint8_t *private_key);

/* Encrypts a stream to a file in constant memory. Calls can fail with ERR_IO or ERR_CRYPTO. */
struct cms_writer;
enum err cms_writer_open(const struct keyfile_objects *to,
                         FILE *file,
                         struct cms_writer **out) MUST_USE;
enum err cms_writer_put(struct cms_writer *w, struct bytes plain) MUST_USE;
/* Writes the authentication tag, without which the file cannot be decrypted. */
enum err cms_writer_finish(struct cms_writer *w) MUST_USE;
void cms_writer_close(struct cms_writer *w); /* accepts NULL */

/* Whether a file that starts with these bytes is a CMS AuthEnvelopedData message. */
bool cms_is_encrypted(struct bytes start);
/* Passes the plaintext to cb only after all of it is authenticated. Drops `message` early, which
 * halves the memory needed. ERR_BAD_TAG: the key is wrong or the message is damaged. */
enum err cms_decrypt(const struct keyfile_objects *key,
                     struct buf *message,
                     enum err (*cb)(void *arg, struct bytes plain),
                     void *arg) MUST_USE;

#endif
