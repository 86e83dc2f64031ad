/* SPDX-License-Identifier: Apache-2.0 */
/* The post-quantum parameter sets (proto/table/pqc.def), and the abilities that a core needs for
 * them, since not every OpenSSL release has these algorithms. Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_KEY_PQC_H
#define RINGKEEP_PROTO_KEY_PQC_H

#include "base/bytes.h"

/* The algorithms that a core supports. Members exchange these bits and store them in the replicated
 * state (docs/internals/replication.md 26), so a bit's meaning must never change. */
enum pqc_ability { PQC_ML_KEM = 1, PQC_ML_DSA = 2, PQC_SLH_DSA = 4, PQC_ALL = 7 };

#define PQC_PRIVATE_MAX 128u
#define PQC_PUBLIC_MAX 2592u
#define PQC_CIPHERTEXT_MAX 1568u /* largest encapsulation ciphertext */
#define PQC_SECRET 32u           /* size of an ML-KEM shared secret */
#define PQC_CONTEXT_MAX 255u
#define PQC_MU 64u /* size of ML-DSA's message hash mu, and of its public key hash tr */
#define PQC_OID 9u

struct pqc_row {
    uint16_t key_type, number; /* the CKK_ type and the CKP_ parameter set */
    uint16_t private_size, public_size;
    uint32_t result_size; /* bytes in a signature or an encapsulation ciphertext */
    uint16_t strength;    /* security strength in bits */
    const char *name;     /* OpenSSL's name for the parameter set */
    uint8_t oid[PQC_OID]; /* without its DER tag and length */
};
const struct pqc_row *pqc_rows(size_t *count);
const struct pqc_row *pqc_find(uint64_t key_type, uint64_t number); /* NULL if unknown */
bool pqc_is_type(uint64_t key_type);
/* Returns the enum pqc_ability that this key type requires, or 0 if every core supports it. */
unsigned pqc_needs(uint64_t key_type);
/* Returns the largest signature or ciphertext size among this key type's parameter sets. */
size_t pqc_max_result(uint64_t key_type);

/* A vendor attribute with the public value of an unwrapped private key, which the caller has no
 * other way to learn. Templates cannot set it. */
#define PQC_PUBLIC_ATTRIBUTE 0xd24b0072u

#endif
