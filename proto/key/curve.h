/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the named curves of proto/table/curve.def, and converts them to and from CKA_EC_PARAMS.
 * Sizes are in bytes. Pure functions that do not allocate; thread-safe. */
#ifndef RINGKEEP_PROTO_KEY_CURVE_H
#define RINGKEEP_PROTO_KEY_CURVE_H

#include "base/bytes.h"

#define CURVE_OID_MAX 9u
#define CURVE_PARAMS_MAX (CURVE_OID_MAX + 2u)

struct curve_row {
    uint16_t number, key_type;
    uint8_t private_size, public_size;
    uint16_t bits;
    const char *name;
    uint8_t oid_size, oid[CURVE_OID_MAX];
};
const struct curve_row *curve_rows(size_t *count);
const struct curve_row *curve_find(unsigned number); /* NULL if unknown */
/* Finds the curve for a CKA_EC_PARAMS value, which is its OID in DER. The four curves of RFC 8410
 * may also be given by their PKCS#11 3.0 names as a PrintableString, and 25519 by the OIDs that
 * GnuPG and OpenSC use. Returns NULL for anything else, including explicit parameters. */
const struct curve_row *curve_of_params(struct bytes params);
/* Writes the OID in DER and returns its size. */
size_t curve_params(const struct curve_row *row, uint8_t out[CURVE_PARAMS_MAX]);

#endif
