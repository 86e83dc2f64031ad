/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the DER header of an EC point. */
#include "hsm-sim/core/mechanism/point.h"

struct bytes object_point_of(struct bytes value)
{
    size_t head = value.size > 2 && value.data[1] == 0x81 ? 3 : 2;
    if (value.size > head && value.data[0] == DER_OCTET_STRING &&
        value.data[head - 1] == value.size - head) {
        return bytes_of(value.data + head, value.size - head);
    }
    return value;
}
