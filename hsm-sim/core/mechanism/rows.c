/* SPDX-License-Identifier: Apache-2.0 */
/* The worker's mechanism table. A mechanism without a row in proto/table/mechanism.def cannot be
 * requested. Those that attacks 22 and 23 use (EXTRACT_KEY_FROM_KEY, XOR_BASE_AND_DATA,
 * CONCATENATE, ENCRYPT_DATA) must never get one. */
#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/pkcs11_numbers.h"

enum {
#define MECHANISM(name, ...) ROW_##name,
#include "proto/table/mechanism.def"
    ROWS
};

#define FUNCTION(does, op, name) [MECH_##op] = mech_##does##_##name,
#define MECHANISM(name, does, use, keys, hash, parameter, ...)                                     \
    { name,                                                                                        \
      { keys },                                                                                    \
      HASH_##hash,                                                                                 \
      PARAMETER_##parameter == PARAMETER_none,                                                     \
      { USE_##use(does, FUNCTION) } },
static const struct mech_row rows[ROWS] = {
#include "proto/table/mechanism.def"
};

const struct mech_row *mech_find(uint64_t number)
{
    switch (number) {
#define MECHANISM(name, ...)                                                                       \
    case name: {                                                                                   \
        return &rows[ROW_##name];                                                                  \
    }
#include "proto/table/mechanism.def"
        default: return NULL;
    }
}

unsigned mech_key_family(unsigned key_type)
{
    if (hash_find(HASH_BY_KEY, key_type) == HASH_NONE) {
        return key_type;
    }
    return SEAL_KEY_GENERIC;
}

bool mech_takes(const struct mech_row *row, unsigned key_type)
{
    const bool own = row->hash != HASH_NONE && hash_row(row->hash)->number[HASH_BY_KEY] == key_type;
    return row->key_type[0] == key_type || row->key_type[1] == key_type ||
           (own && row->key_type[0] == SEAL_KEY_GENERIC);
}
