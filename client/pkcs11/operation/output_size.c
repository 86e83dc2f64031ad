/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the size of a key's results from its attributes (output_size.h). */
#include "client/pkcs11/operation/output_size.h"

#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

size_t p11_key_output_size(struct bytes attributes)
{
    uint64_t type = 0, set = 0;
    struct bytes value = { 0 };
    if (template_get_u64(attributes, CKA_KEY_TYPE, &type) != ERR_OK) {
        return 0;
    }
    if (template_get_u64(attributes, CKA_PARAMETER_SET, &set) == ERR_OK) {
        const struct pqc_row *row = pqc_find(type, set);
        if (row == NULL) {
            return 0;
        }
        return row->result_size;
    }
    if (type == CKK_RSA && template_get(attributes, CKA_MODULUS, &value) == ERR_OK) {
        return value.size;
    }
    if (type == CKK_EC_EDWARDS && template_get(attributes, CKA_EC_PARAMS, &value) == ERR_OK) {
        const struct curve_row *curve = curve_of_params(value);
        if (curve == NULL) {
            return 0;
        }
        return 2u * (size_t)curve->public_size;
    }
    if (type == CKK_EC && template_get(attributes, CKA_EC_POINT, &value) == ERR_OK &&
        value.size > 3) {
        /* The point is 04||X||Y in an OCTET STRING, whose length takes two bytes from 128 on. */
        return value.size - (value.data[1] < 0x80 ? 3u : 4u);
    }
    return 0;
}
