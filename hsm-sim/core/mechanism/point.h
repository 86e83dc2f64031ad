/* SPDX-License-Identifier: Apache-2.0 */
/* The encodings of an EC point. */
#ifndef RINGKEEP_HSM_SIM_CORE_MECHANISM_POINT_H
#define RINGKEEP_HSM_SIM_CORE_MECHANISM_POINT_H

#include "base/bytes.h"

#define DER_OCTET_STRING 0x04u

/* CKA_EC_POINT: the point in a DER OCTET STRING, or alone. */
struct bytes object_point_of(struct bytes value);

#endif
