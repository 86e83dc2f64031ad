/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes keys for wrapping: a secret key's value, a private key's PKCS#8 with its usage (RFC 5208,
 * 5915, 8017, 8410, 9881, 9909, 9935; RFC 5280 keyUsage as an attribute), or all of section K for
 * CKM_RINGKEEP_KEY_WRAP. PKCS#8 is decoded by base/crypt/pkcs8.h. Material is laid out as for
 * IMPORT. The caller wipes. */
#ifndef RINGKEEP_HSM_SIM_CORE_OBJECT_WRAPPING_H
#define RINGKEEP_HSM_SIM_CORE_OBJECT_WRAPPING_H

#include "sks/smk/seal.h"

/* Writes a secret key's value or a private key's PKCS#8. ERR_TOO_LARGE, ERR_KEY_TYPE. */
enum err wrapping_encode(const struct key_info *key,
                         uint8_t *out,
                         size_t capacity,
                         size_t *size) MUST_USE;

struct wrapping_private {
    unsigned type, curve; /* enum seal_key_type, seal_curve or CKP_ (0 for RSA) */
    bool has_usage;
    uint32_t usage; /* the usages that the keyUsage attribute allows */
};
/* Parses PKCS#8, and writes *size bytes of key material to `out`. ERR_WRAPPED_KEY. */
enum err wrapping_decode_private(struct bytes in,
                                 uint8_t *out,
                                 size_t capacity,
                                 size_t *size,
                                 struct wrapping_private *found) MUST_USE;

/* Writes the key with its usage rules: "RKW1" || u32 size || section K || zero padding to 8. */
enum err wrapping_encode_native(const struct key_info *key,
                                uint8_t *out,
                                size_t capacity,
                                size_t *size) MUST_USE;
/* Parses the "RKW1" format. *out borrows from `in`. ERR_WRAPPED_KEY. */
enum err wrapping_decode_native(struct bytes in, struct key_info *out) MUST_USE;

#endif
