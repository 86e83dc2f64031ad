/* SPDX-License-Identifier: Apache-2.0 */
/* The hash chain that the client and the core both compute over the chunks of a stream. */
#ifndef RINGKEEP_BASE_CRYPT_DIGEST_CHAIN_H
#define RINGKEEP_BASE_CRYPT_DIGEST_CHAIN_H

#include <string.h>

#include "base/crypt/digest.h"

static inline void digest_extend(uint8_t digest[DIGEST_SIZE], struct bytes more)
{
    const struct bytes both[] = { bytes_of(digest, DIGEST_SIZE), more };
    uint8_t next[DIGEST_SIZE];
    digest_sha256(both, 2, next);
    memcpy(digest, next, sizeof next);
}

#endif
