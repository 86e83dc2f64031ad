/* SPDX-License-Identifier: Apache-2.0 */
/* Maps hash-and-sign mechanisms to those that take a digest, so that files of any size can be
 * signed by sending the core only a few bytes. */
#ifndef RINGKEEP_CLI_KEY_HASH_H
#define RINGKEEP_CLI_KEY_HASH_H

#include "proto/key/mechanism.h"

struct key_hash {
    const struct hash_row *hash;
    uint64_t raw; /* the mechanism that takes the digest */
};
/* Fills *out for a hash-and-sign mechanism. Returns false for any other mechanism. */
bool key_hash_find(uint64_t mechanism, struct key_hash *out);
/* Appends the input for h->raw: the digest, wrapped in a DigestInfo for PKCS#1 v1.5. */
enum err key_hash_input(const struct key_hash *h, const uint8_t *digest, struct buf *out) MUST_USE;
/* Builds the mechanism parameter, for h->raw if `digested`. A PSS salt has the digest's size. */
enum err key_hash_parameter(const struct key_hash *h, bool digested, struct buf *out) MUST_USE;
/* Hashes the rest of a file, then restores the file offset. ERR_IO sets errno. */
enum err key_hash_file(int fd, enum digest_kind kind, uint8_t out[DIGEST_KIND_SIZE]) MUST_USE;

#endif
