/* SPDX-License-Identifier: Apache-2.0 */
/* Pure Ed25519 signatures by libsodium, if it is installed. They are identical to OpenSSL's, and
 * signing plus the fault check takes about half as long. Verifying a client's signature stays with
 * OpenSSL: the libraries disagree on points of small order, and all members must answer alike. */
#ifndef RINGKEEP_HSM_SIM_CORE_FASTKEY_SODIUM_H
#define RINGKEEP_HSM_SIM_CORE_FASTKEY_SODIUM_H

#include "base/bytes.h"

struct sodium;
/* Returns NULL if libsodium is missing. This loads code, so call it before sealing the sandbox. */
struct sodium *sodium_library_open(void);
void sodium_library_close(struct sodium *s); /* accepts NULL */

/* `pair` is the seed, then the public key. Returns ERR_FAULT unless the signature verifies. */
enum err sodium_library_sign(const struct sodium *s,
                             const uint8_t pair[64],
                             struct bytes message,
                             uint8_t out[64]) MUST_USE;

#endif
