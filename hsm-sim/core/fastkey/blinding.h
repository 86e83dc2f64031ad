/* SPDX-License-Identifier: Apache-2.0 */
/* RSA base blinding that outlives one use of a key (docs/internals/decisions.md).
 *
 * Creating OpenSSL's BN_BLINDING takes as long as a private-key operation, so the state is kept for
 * the LIMIT_RSA_BLINDINGS most recently used public keys. It is computed from n, e and randomness:
 * this code never sees a private key. OpenSSL changes the factor on each use and generates a new
 * one every 32 uses, as it does for a key that stays loaded.
 *
 * `public` is the K material of an RSA public key: n, then e in 8 bytes. All other numbers are
 * big-endian and as long as n. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_FASTKEY_BLINDING_H
#define RINGKEEP_HSM_SIM_CORE_FASTKEY_BLINDING_H

#include "base/bytes.h"

struct blinding;
enum err blinding_open(struct blinding **out) MUST_USE;
void blinding_close(struct blinding *b); /* wipes the state; accepts NULL */

/* Blinds the input of a private-key operation in place. `inverse` receives the secret that
 * unblinds the result; the caller wipes it. ERR_DATA_INVALID: the number is not below n. */
enum err blinding_apply(struct blinding *b,
                        struct bytes public,
                        uint8_t *number,
                        uint8_t *inverse) MUST_USE;
/* Unblinds a result in place, in time that does not depend on the unblinded value. Other calls may
 * come between blinding_apply and this one. */
enum err blinding_remove(struct blinding *b,
                         struct bytes public,
                         uint8_t *number,
                         const uint8_t *inverse) MUST_USE;
/* Wipes the state of all keys. */
void blinding_forget(struct blinding *b);

#endif
