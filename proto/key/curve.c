/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up named elliptic curves by number or CKA_EC_PARAMS, and encodes their parameters. */
#include "proto/key/curve.h"

#include <string.h>

#define DER_OID 0x06u

static const struct curve_row rows[] = {
#define OID(...)                                                                                   \
    sizeof((uint8_t[]){ __VA_ARGS__ }),                                                            \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }
#define CURVE(curve, number, type, private_size, public_size, bits, name, ...)                     \
    { number, type, private_size, public_size, bits, name, __VA_ARGS__ },
#include "proto/table/curve.def"
#undef CURVE
#undef OID
};

/* Alternative CKA_EC_PARAMS values for the same curves, as complete DER. */
static const struct {
    uint16_t number;
    uint8_t size, der[16];
} aliases[] = {
    { 0x0807, 14,
      "\x13\x0c"
      "edwards25519" },
    { 0x0807, 11, "\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01" },
    { 0x0808, 12,
      "\x13\x0a"
      "edwards448" },
    { 29, 12,
      "\x13\x0a"
      "curve25519" },
    { 29, 12, "\x06\x0a\x2b\x06\x01\x04\x01\x97\x55\x01\x05\x01" },
    { 30, 10,
      "\x13\x08"
      "curve448" },
};

const struct curve_row *curve_rows(size_t *count)
{
    *count = sizeof(rows) / sizeof(rows[0]);
    return rows;
}

const struct curve_row *curve_find(unsigned number)
{
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].number == number) {
            return &rows[i];
        }
    }
    return NULL;
}

const struct curve_row *curve_of_params(struct bytes params)
{
    if (params.size > 2 && params.data[0] == DER_OID && params.data[1] == params.size - 2) {
        const struct bytes oid = bytes_of(params.data + 2, params.size - 2);
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
            if (bytes_equal(oid, bytes_of(rows[i].oid, rows[i].oid_size))) {
                return &rows[i];
            }
        }
    }
    for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++) {
        if (bytes_equal(params, bytes_of(aliases[i].der, aliases[i].size))) {
            return curve_find(aliases[i].number);
        }
    }
    return NULL;
}

size_t curve_params(const struct curve_row *row, uint8_t out[CURVE_PARAMS_MAX])
{
    out[0] = DER_OID;
    out[1] = row->oid_size;
    memcpy(out + 2, row->oid, row->oid_size);
    return 2u + row->oid_size;
}
