/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up post-quantum parameter sets in the table generated from proto/table/pqc.def. */
#include "proto/key/pqc.h"

#include "proto/key/pkcs11_numbers.h"

static const struct pqc_row rows[] = {
#define OID(branch, leaf)                                                                          \
    {                                                                                              \
        0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, branch, leaf                                     \
    }
#define PQC(set, type, number, private_size, public_size, result_size, strength, name, ...)        \
    { CKK_##type, number, private_size, public_size, result_size, strength, name, __VA_ARGS__ },
#include "proto/table/pqc.def"
#undef OID
};
#define ROWS (sizeof(rows) / sizeof(rows[0]))

static const struct {
    uint16_t key_type;
    uint8_t ability;
} types[] = {
    { CKK_ML_KEM, PQC_ML_KEM },
    { CKK_ML_DSA, PQC_ML_DSA },
    { CKK_SLH_DSA, PQC_SLH_DSA },
};

const struct pqc_row *pqc_rows(size_t *count)
{
    *count = ROWS;
    return rows;
}

const struct pqc_row *pqc_find(uint64_t key_type, uint64_t number)
{
    for (size_t i = 0; i < ROWS; i++) {
        if (rows[i].key_type == key_type && rows[i].number == number) {
            return &rows[i];
        }
    }
    return NULL;
}

unsigned pqc_needs(uint64_t key_type)
{
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (types[i].key_type == key_type) {
            return types[i].ability;
        }
    }
    return 0;
}

bool pqc_is_type(uint64_t key_type)
{
    return pqc_needs(key_type) != 0;
}

size_t pqc_max_result(uint64_t key_type)
{
    size_t max = 0;
    for (size_t i = 0; i < ROWS; i++) {
        if (rows[i].key_type == key_type && rows[i].result_size > max) {
            max = rows[i].result_size;
        }
    }
    return max;
}
