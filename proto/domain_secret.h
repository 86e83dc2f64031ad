/* SPDX-License-Identifier: Apache-2.0 */
/* The secret of a keyring's cloning domain as text: "rkdomain-", then 32 random bytes and a 4-byte
 * checksum in hex. The checksum rejects typos and user-chosen passwords. Thread-safe. */
#ifndef RINGKEEP_PROTO_DOMAIN_SECRET_H
#define RINGKEEP_PROTO_DOMAIN_SECRET_H

#include "base/crypt/crypt.h"

#define DOMAIN_SECRET_TEXT 81u /* without the terminating zero */
enum err domain_secret_generate(char out[DOMAIN_SECRET_TEXT + 1]) MUST_USE;
enum err domain_secret_of(const uint8_t random[CRYPT_KEY],
                          char out[DOMAIN_SECRET_TEXT + 1]) MUST_USE;
/* Derives the domain's public id and its key. Returns ERR_MALFORMED if the text is not valid. */
enum err domain_secret_derive(struct bytes text,
                              uint8_t id[ID_SIZE],
                              uint8_t key[CRYPT_KEY]) MUST_USE;

#endif
