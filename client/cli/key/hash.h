/* SPDX-License-Identifier: Apache-2.0 */
/* Maps hash-and-sign mechanisms to those that take a digest, so that files of any size can be
 * signed by sending the core only a few bytes. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_HASH_H
#define RINGKEEP_CLIENT_CLI_KEY_HASH_H

#include "proto/key/mechanism.h"

struct key_hash {
    const struct hash_row *hash;
    uint64_t raw; /* the mechanism that takes the digest */
};
/* False: the mechanism takes its data as they are. */
bool key_hash_find(uint64_t mechanism, struct key_hash *out);
/* What `raw` is given for this digest (PKCS#1: DigestInfo). */
enum err key_hash_input(const struct key_hash *h, const uint8_t *digest, struct buf *out) MUST_USE;
/* Of the mechanism, or where it is digested of `raw`. PSS: with a salt as long as the digest. */
enum err key_hash_parameter(const struct key_hash *h, bool digested, struct buf *out) MUST_USE;
/* Hashes the rest of a file, and returns to its position. ERR_IO sets errno. */
enum err key_hash_file(int fd, enum digest_kind kind, uint8_t out[DIGEST_KIND_SIZE]) MUST_USE;

#endif
