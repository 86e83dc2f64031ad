/* SPDX-License-Identifier: Apache-2.0 */
/* Protects against repeated randomness. A machine that is cloned or restored from a snapshot
 * resumes with the same OpenSSL generator state, and would generate the same keys and IVs again.
 * crypt_random (base/crypt/crypt.h) mixes in kernel randomness and the time on each call.
 * crypt_stir does the same for the randomness that OpenSSL generates internally. */
#ifndef RINGKEEP_BASE_CRYPT_FRESH_H
#define RINGKEEP_BASE_CRYPT_FRESH_H

#include "base/crypt/crypt.h"
#include "base/limits.h"

struct ossl_lib_ctx_st;
/* OpenSSL has one generator for secrets and one for public values, which include padding. */
enum crypt_use { CRYPT_FOR_KEYS, CRYPT_FOR_PADDING };
/* Call before OpenSSL generates a key pair or padding in this library context (NULL: the default
 * one). ECDSA does not need it, since its nonce also depends on the key and data. Thread-safe. */
enum err crypt_stir(struct ossl_lib_ctx_st *library, enum crypt_use use) MUST_USE;

/* Generates an AES-GCM IV in the same way as crypt_nonce generates a nonce. */
#define CRYPT_IV 12u
enum err crypt_iv(uint8_t out[CRYPT_IV]) MUST_USE;

/* The IVs of one request, generated together when the first is taken. They must not outlive that
 * request: a restored snapshot could then use one with other data. */
struct crypt_ivs {
    unsigned count, left; /* set `count`, from 1 to LIMIT_INPUTS, and leave the rest zero */
    uint8_t bytes[LIMIT_INPUTS * CRYPT_IV];
};
/* With NULL, this is crypt_iv. */
enum err crypt_ivs_take(struct crypt_ivs *ivs, uint8_t out[CRYPT_IV]) MUST_USE;

#endif
