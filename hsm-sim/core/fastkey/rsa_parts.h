/* SPDX-License-Identifier: Apache-2.0 */
/* Completes and validates imported RSA private keys. */
#ifndef RINGKEEP_HSM_SIM_CORE_FASTKEY_RSA_PARTS_H
#define RINGKEEP_HSM_SIM_CORE_FASTKEY_RSA_PARTS_H

#include "hsm-sim/core/fastkey/fastkey.h"

/* Completes the material of a private key whose modulus has k bytes, laid out as for IMPORT. Parts
 * that are zero are computed from the others (e defaults to 65537), if those are consistent.
 * ERR_ATTRIBUTE. */
enum err mech_rsa_complete(uint8_t *material, size_t k) MUST_USE;
/* Completes the material, and checks it with fastkey_rsa_check. Any thread may call it. */
enum err mech_rsa_validate(unsigned bits,
                           uint8_t *material,
                           size_t size,
                           const struct fastkey_progress *progress) MUST_USE;

#endif
