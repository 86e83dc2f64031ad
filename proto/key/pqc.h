/* SPDX-License-Identifier: Apache-2.0 */
/* The parameter sets of proto/table/pqc.def as a table, and what a core must be able to do for
 * them: not every release of OpenSSL has these algorithms. Pure; any thread. */
#ifndef RINGKEEP_PROTO_KEY_PQC_H
#define RINGKEEP_PROTO_KEY_PQC_H

#include "base/bytes.h"

/* What a core can do, bits: members tell each other, and it lies in the replicated state
 * (docs/internals/replication.md 26), so a bit keeps its meaning. */
enum pqc_ability { PQC_ML_KEM = 1, PQC_ML_DSA = 2, PQC_SLH_DSA = 4, PQC_ALL = 7 };

#define PQC_PRIVATE_MAX 128u
#define PQC_PUBLIC_MAX 2592u
#define PQC_SENT_MAX 1568u /* by encapsulation */
#define PQC_SECRET 32u     /* that both sides have then */
#define PQC_CONTEXT_MAX 255u
#define PQC_OID 9u

struct pqc_row {
    uint16_t key_type, number; /* CKK_, CKP_ */
    uint16_t private_size, public_size;
    uint32_t result_size; /* of a signature, or of what encapsulation sends */
    uint16_t strength;    /* bits */
    const char *name;     /* OpenSSL's */
    uint8_t oid[PQC_OID]; /* what stands after its DER tag and length */
};
const struct pqc_row *pqc_rows(size_t *count);
const struct pqc_row *pqc_find(uint64_t key_type, uint64_t number); /* NULL: none */
bool pqc_is_type(uint64_t key_type);
/* enum pqc_ability that a key of this type asks for; 0: every core can do it. */
unsigned pqc_needs(uint64_t key_type);
/* The longest result of any key of this type. */
size_t pqc_result_most(uint64_t key_type);

#endif
