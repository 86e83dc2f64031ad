/* SPDX-License-Identifier: Apache-2.0 */
/* Loads keys from raw numbers directly into OpenSSL's RSA and EC_KEY. It avoids the decoder and
 * EVP_PKEY, which cost more than the operation (docs/internals/decisions.md). Only
 * fastkey_*.c use deprecated OpenSSL calls and their types. */
#ifndef RINGKEEP_HSM_SIM_CORE_FASTKEY_FASTKEY_H
#define RINGKEEP_HSM_SIM_CORE_FASTKEY_FASTKEY_H

#include <openssl/types.h>

#include "hsm-sim/core/fastkey/blinding.h"
#include "proto/key/pqc.h"
#include "sks/smk/seal.h"

/* With RINGKEEP_TEST_HOOKS, an injected fault corrupts a signature before it is checked, as a
 * hardware fault would. */
#ifdef RINGKEEP_TEST_HOOKS
void fastkey_fault_plant(unsigned signatures);
void fastkey_fault(uint8_t *signature, size_t size);
#else
static inline void fastkey_fault(uint8_t *signature, size_t size)
{
    (void)signature;
    (void)size;
}
#endif

/* -- RSA ------------------------------------------------------------------ */
#define FASTKEY_RSA_MIN 2048u
#define FASTKEY_RSA_MAX 8192u
#define FASTKEY_RSA_BYTES (FASTKEY_RSA_MAX / 8u)
#define FASTKEY_RSA_MATERIAL (2u * FASTKEY_RSA_BYTES + 8u + 5u * FASTKEY_RSA_BYTES / 2u)

#define FASTKEY_RSA_SCOPED __attribute__((cleanup(fastkey_rsa_close))) struct rsa_st
/* Loads the public part of a class PRIVATE or PUBLIC key. */
enum err fastkey_rsa_open(const struct key_info *key, struct rsa_st **out) MUST_USE;
void fastkey_rsa_close(struct rsa_st **rsa); /* wipes the key; *rsa may be NULL */
size_t fastkey_rsa_size(const struct rsa_st *rsa);
/* Raw RSA on buffers of the modulus size; ERR_DATA_INVALID if the input is not below n. Private
 * operations are blinded. _private signs, and returns ERR_FAULT unless the result verifies, because
 * one faulty CRT half would reveal a prime. _decrypt relies on OpenSSL's own check of the blinded
 * value, so that no variable-time operation sees the plaintext. */
enum err fastkey_rsa_public(struct rsa_st *rsa, const uint8_t *in, uint8_t *out) MUST_USE;
enum err fastkey_rsa_private(struct blinding *b,
                             const struct key_info *key,
                             const uint8_t *in,
                             uint8_t *out) MUST_USE;
enum err fastkey_rsa_decrypt(struct blinding *b,
                             const struct key_info *key,
                             const uint8_t *in,
                             uint8_t *out) MUST_USE;
/* Padding functions; `em` has the modulus size. Invalid padding gives ERR_DATA_INVALID for OAEP and
 * ERR_SIGNATURE_INVALID for PSS. */
struct fastkey_rsa_padding {
    const EVP_MD *hash, *mgf;
    size_t salt_size;   /* PSS */
    struct bytes label; /* OAEP */
};
enum err fastkey_rsa_pad_type1(struct rsa_st *rsa, struct bytes in, uint8_t *em) MUST_USE;
enum err fastkey_rsa_pad_type2(struct rsa_st *rsa, struct bytes in, uint8_t *em) MUST_USE;
enum err fastkey_rsa_pad_pss(struct rsa_st *rsa,
                             const struct fastkey_rsa_padding *p,
                             const uint8_t *digest,
                             uint8_t *em) MUST_USE;
enum err fastkey_rsa_check_pss(struct rsa_st *rsa,
                               const struct fastkey_rsa_padding *p,
                               const uint8_t *digest,
                               const uint8_t *em) MUST_USE;
enum err fastkey_rsa_pad_oaep(struct rsa_st *rsa,
                              const struct fastkey_rsa_padding *p,
                              struct bytes in,
                              uint8_t *em) MUST_USE;
enum err fastkey_rsa_unpad_oaep(struct rsa_st *rsa,
                                const struct fastkey_rsa_padding *p,
                                const uint8_t *em,
                                uint8_t *out,
                                size_t *size) MUST_USE;
/* Removes PKCS#1 v1.5 type 2 padding with implicit rejection (fastkey_implicit.c), never revealing
 * whether it was valid. `in` is the ciphertext and `em` its raw decryption, both of the modulus
 * size. The key must be private. */
enum err fastkey_rsa_unpad_type2(const struct key_info *key,
                                 const uint8_t *in,
                                 const uint8_t *em,
                                 uint8_t *out,
                                 size_t *size) MUST_USE;
/* fastkey_rsa_generate writes at most FASTKEY_RSA_MATERIAL bytes of private key material. It calls
 * should_continue for each prime candidate and test round (tenths of a second apart at 8192 bits),
 * and fails with ERR_TIMEOUT if that returns false. Any thread. */
struct fastkey_progress {
    bool (*should_continue)(void *arg);
    void *arg;
};
enum err fastkey_rsa_generate(unsigned bits,
                              uint64_t e,
                              const struct fastkey_progress *progress,
                              uint8_t *out) MUST_USE;
/* Validates an imported private key: n = pq has exactly `bits` bits and passes the public check,
 * the primes are far apart, e is odd and at least 65537, d is large, and the CRT values match.
 * Fails with ERR_ATTRIBUTE, or ERR_TIMEOUT if the optional `progress` cancels it. */
enum err fastkey_rsa_check(const struct key_info *key,
                           const struct fastkey_progress *progress) MUST_USE;
/* Returns ERR_ATTRIBUTE if a modulus is even, has small factors, or has the ROCA weakness
 * (CVE-2017-15361). */
enum err fastkey_rsa_check_public(struct bytes n) MUST_USE;

/* -- SHA-1 and SHA-2 with exportable state -- */
/* Computes one digest at a time: start with begin or import, add data, and finish with end or
 * export. The digest size (20, 28, 32, 48 or 64) selects the hash; others give ERR_MECHANISM. An
 * exported state is as secret as the data. Use one object per thread. */
#define FASTKEY_DIGEST_STATE 216u
struct fastkey_digest;
enum err fastkey_digest_open(struct fastkey_digest **out) MUST_USE;
void fastkey_digest_close(struct fastkey_digest *d); /* wipes the state; accepts NULL */
void fastkey_digest_wipe(struct fastkey_digest *d);
enum err fastkey_digest_begin(struct fastkey_digest *d, size_t size) MUST_USE;
enum err fastkey_digest_add(struct fastkey_digest *d, struct bytes data) MUST_USE;
enum err fastkey_digest_end(struct fastkey_digest *d, uint8_t *out) MUST_USE;
uint64_t fastkey_digest_length(struct fastkey_digest *d); /* bytes added so far */
void fastkey_digest_export(struct fastkey_digest *d, uint8_t out[FASTKEY_DIGEST_STATE]);
/* ERR_BAD_CONTENT for a state that no input could produce. */
enum err fastkey_digest_import(struct fastkey_digest *d,
                               size_t size,
                               const uint8_t state[FASTKEY_DIGEST_STATE]) MUST_USE;

/* -- EC --------------------------------------------------------------------- */
#define FASTKEY_EC_PRIVATE 66u
#define FASTKEY_EC_PUBLIC 133u
#define FASTKEY_EC_MATERIAL (FASTKEY_EC_PRIVATE + FASTKEY_EC_PUBLIC)
/* Groups and key templates of P-256, P-384, P-521, secp256k1, brainpool r1 of 256,
 * 384 and 512 bits; one per thread. */
struct fastkey_ec;
enum err fastkey_ec_open(struct fastkey_ec **out) MUST_USE;
void fastkey_ec_close(struct fastkey_ec *f);
/* curve: enum seal_curve; ERR_CURVE for others. Scalars and coordinates are
 * seal_curve_private_size(curve) bytes, signatures r||s twice that. */
enum err fastkey_ec_sign(struct fastkey_ec *f,
                         unsigned curve,
                         struct bytes scalar,
                         struct bytes digest,
                         uint8_t *out) MUST_USE;
/* Returns ERR_SIGNATURE_INVALID if the signature is wrong. */
enum err fastkey_ec_verify(struct fastkey_ec *f,
                           unsigned curve,
                           struct bytes point,
                           struct bytes digest,
                           struct bytes signature) MUST_USE;
/* Writes the key material: the scalar, followed by the point 04||X||Y. */
enum err fastkey_ec_generate(struct fastkey_ec *f, unsigned curve, uint8_t *out) MUST_USE;
/* Computes a scalar's public point. Returns ERR_ATTRIBUTE unless 0 < scalar < order. */
enum err fastkey_ec_public(struct fastkey_ec *f,
                           unsigned curve,
                           struct bytes scalar,
                           uint8_t *point) MUST_USE;
/* Returns ERR_ATTRIBUTE unless the point is 04||X||Y, on the curve and not infinity. */
enum err fastkey_ec_check_point(struct fastkey_ec *f, unsigned curve, struct bytes point) MUST_USE;
/* ECDH (SP 800-56A; all cofactors are 1). Validates the point with fastkey_ec_check_point, and
 * writes the shared x coordinate. */
enum err fastkey_ec_derive(struct fastkey_ec *f,
                           unsigned curve,
                           struct bytes scalar,
                           struct bytes point,
                           uint8_t *out) MUST_USE;

/* -- Ed25519, Ed448 (RFC 8032), X25519, X448 (RFC 7748) -- */
#define FASTKEY_ECX_MATERIAL 114u
#define FASTKEY_ED_SIGNATURE 114u
/* EVP keys built from both raw halves. The public half is not checked, so it must come from an
 * authenticated blob: signing with a wrong one would reveal the key. One per thread. */
struct fastkey_ecx;
enum err fastkey_ecx_open(struct fastkey_ecx **out) MUST_USE;
void fastkey_ecx_close(struct fastkey_ecx *f);
/* Writes the key material private || public, sized by seal_curve_*_size. Fails with ERR_CURVE. */
enum err fastkey_ecx_generate(struct fastkey_ecx *f, unsigned curve, uint8_t *out) MUST_USE;
enum err fastkey_ecx_public(struct fastkey_ecx *f,
                            unsigned curve,
                            struct bytes private,
                            uint8_t *out) MUST_USE;
/* Checks the size of an imported public key. An Ed point that is not on the curve is accepted, but
 * verifies nothing. ERR_ATTRIBUTE. */
enum err fastkey_ecx_check_point(struct fastkey_ecx *f,
                                 unsigned curve,
                                 struct bytes point) MUST_USE;
/* With a context or prehash, signing and verifying fail with ERR_MECHANISM_PARAM where OpenSSL
 * is older than 3.2. */
struct fastkey_ed_message {
    struct bytes data, context;
    bool prehash; /* Ed25519ph, Ed448ph; data is still the message itself */
};
/* Signs with the material private || public. Returns ERR_FAULT unless the signature verifies: EdDSA
 * is deterministic, so a faulty signature would reveal the key. */
enum err fastkey_ecx_sign(struct fastkey_ecx *f,
                          unsigned curve,
                          struct bytes material,
                          const struct fastkey_ed_message *message,
                          uint8_t *out,
                          size_t *size) MUST_USE;
/* Fails with ERR_SIGNATURE_LENGTH or ERR_SIGNATURE_INVALID. */
enum err fastkey_ecx_verify(struct fastkey_ecx *f,
                            unsigned curve,
                            struct bytes public,
                            const struct fastkey_ed_message *message,
                            struct bytes signature) MUST_USE;
/* Returns ERR_ATTRIBUTE if the point has small order or the wrong size. */
enum err fastkey_ecx_derive(struct fastkey_ecx *f,
                            unsigned curve,
                            struct bytes material,
                            struct bytes point,
                            uint8_t *out) MUST_USE;

/* -- ML-KEM, ML-DSA, SLH-DSA (proto/key/pqc.h) --------------------------------------- */
/* Each function returns ERR_ALGORITHM if OpenSSL lacks the parameter set. Keys are encoded as in a
 * blob's key section. Use one object per thread. */
struct fastkey_pqc;
enum err fastkey_pqc_open(struct fastkey_pqc **out) MUST_USE;
void fastkey_pqc_close(struct fastkey_pqc *f);
unsigned fastkey_pqc_abilities(const struct fastkey_pqc *f); /* enum pqc_ability */
enum err fastkey_pqc_generate(struct fastkey_pqc *f,
                              const struct pqc_row *row,
                              uint8_t *private,
                              uint8_t *public) MUST_USE;
/* Computes the public key of an imported private key, which is validated as far as possible:
 * ERR_KEY_SIZE, ERR_ATTRIBUTE. */
enum err fastkey_pqc_public(struct fastkey_pqc *f,
                            const struct pqc_row *row,
                            struct bytes private,
                            uint8_t *out) MUST_USE;
/* Returns ERR_ATTRIBUTE if the public key is invalid. */
enum err fastkey_pqc_check_public(struct fastkey_pqc *f,
                                  const struct pqc_row *row,
                                  struct bytes public) MUST_USE;
struct fastkey_pqc_text {
    struct bytes data, context;
    bool bare; /* sign the data as is: the caller has encoded it */
    bool mu;   /* the data is ML-DSA's message hash */
    bool deterministic;
};
/* Writes a signature of row->result_size bytes. Returns ERR_FAULT unless it verifies. */
enum err fastkey_pqc_sign(struct fastkey_pqc *f,
                          const struct pqc_row *row,
                          struct bytes private,
                          const struct fastkey_pqc_text *text,
                          uint8_t *out) MUST_USE;
/* Accepts a public or a private key. Fails with ERR_SIGNATURE_LENGTH or ERR_SIGNATURE_INVALID. */
enum err fastkey_pqc_verify(struct fastkey_pqc *f,
                            const struct pqc_row *row,
                            const struct key_info *info,
                            const struct fastkey_pqc_text *text,
                            struct bytes signature) MUST_USE;
/* `ciphertext` receives row->result_size bytes. */
enum err fastkey_pqc_encapsulate(struct fastkey_pqc *f,
                                 const struct pqc_row *row,
                                 struct bytes public,
                                 uint8_t *ciphertext,
                                 uint8_t secret[PQC_SECRET]) MUST_USE;
/* A ciphertext of the wrong size gives ERR_DATA_LENGTH; a foreign one gives an unrelated secret. */
enum err fastkey_pqc_decapsulate(struct fastkey_pqc *f,
                                 const struct pqc_row *row,
                                 struct bytes private,
                                 struct bytes ciphertext,
                                 uint8_t secret[PQC_SECRET]) MUST_USE;

#endif
