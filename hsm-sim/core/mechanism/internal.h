/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the mechanism implementations; otherwise only known-answer tests include
 * this. After each AES operation the context's key is overwritten, so that no key schedule
 * remains. */
#ifndef RINGKEEP_HSM_SIM_CORE_MECHANISM_INTERNAL_H
#define RINGKEEP_HSM_SIM_CORE_MECHANISM_INTERNAL_H

#include "hsm-sim/core/mechanism/mechanism.h"

#define MECH_BLOCK 16u

/* The functions that each value of the `use` column in proto/table/mechanism.def requires. */
#define USE_SIGNS(does, DO) DO(does, SIGN, sign) DO(does, VERIFY, verify)
#define USE_VERIFIES(does, DO) DO(does, VERIFY, verify)
#define USE_CIPHERS(does, DO) DO(does, ENCRYPT, encrypt) DO(does, DECRYPT, decrypt)
#define USE_SIGNS_AND_CIPHERS(does, DO) USE_SIGNS(does, DO) USE_CIPHERS(does, DO)
#define USE_WRAPS(does, DO) DO(does, WRAP, wrap) DO(does, UNWRAP, unwrap)
#define USE_CIPHERS_AND_WRAPS(does, DO)                                                            \
    USE_CIPHERS(does, DO) DO(does, WRAP, encrypt) DO(does, UNWRAP, decrypt)
#define USE_DERIVES(does, DO) DO(does, DERIVE, derive)
#define USE_ENCAPSULATES(does, DO)                                                                 \
    DO(does, ENCAPSULATE, encapsulate) DO(does, DECAPSULATE, decapsulate)

/* Declares mech_<does>_sign and so on for each row. Several rows may name the same function. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls"
#define DECLARE(does, op, name)                                                                    \
    enum err mech_##does##_##name(struct mech *m, struct mech_call *c) MUST_USE;
#define MECHANISM(name, does, use, ...) USE_##use(does, DECLARE)
#include "proto/table/mechanism.def"
#undef DECLARE
#pragma GCC diagnostic pop

/* Returns MECH_AES_SIZES if the size is not valid for an AES key. */
enum mech_aes_size mech_aes_size(size_t bytes);
/* Gets the reusable context for this mode and the call's key size. Fails with ERR_KEY_SIZE. */
enum err mech_aes_context(struct mech *m,
                          const struct mech_call *c,
                          enum mech_aes_mode mode,
                          int encrypt,
                          EVP_CIPHER_CTX **out) MUST_USE;
void mech_aes_forget(EVP_CIPHER_CTX **ctx);
#define MECH_AES_SCOPED __attribute__((cleanup(mech_aes_forget))) EVP_CIPHER_CTX
/* Encrypts or decrypts one block in place. */
enum err mech_aes_block(struct mech *m,
                        struct bytes key,
                        int encrypt,
                        uint8_t block[MECH_BLOCK]) MUST_USE;
/* Continues a CBC-MAC over the data, padded with zeros to complete blocks. */
enum err mech_cbc_mac(struct mech *m,
                      const struct mech_call *c,
                      struct bytes data,
                      uint8_t chain[MECH_BLOCK]) MUST_USE;
/* Parses and checks the parameter of CCM. */
enum err mech_ccm_parameter(const struct mech_call *c, struct mechanism_gcm *out) MUST_USE;
/* x := x * y in GF(2^128), with the constant coefficient in the lowest bit of the first byte.
 * It takes constant time, and x and y may be the same block. */
void mech_field_multiply(uint8_t x[MECH_BLOCK], const uint8_t y[MECH_BLOCK]);

/* An RSA encoded message (EM in RFC 8017). */
struct em {
    uint8_t b[FASTKEY_RSA_BYTES];
};
WIPE_FUNCTION(wipe_em, struct em)
#define EM_SCOPED __attribute__((cleanup(wipe_em))) struct em

/* Left-pads the data with zeros to k bytes. ERR_DATA_LENGTH unless it has 1..k bytes. */
enum err mech_rsa_number(struct bytes data, size_t k, uint8_t *out) MUST_USE;

/* The KDF of ANSI X9.63 over an agreed secret z; p has its hash and shared info. */
enum err mech_x963(struct mech *m,
                   struct mech_call *c,
                   struct bytes z,
                   const struct mechanism_ecdh *p) MUST_USE;

#endif
