/* SPDX-License-Identifier: Apache-2.0 */
/* The encodings of an EC point. */
#ifndef RINGKEEP_HSM_SIM_CORE_MECHANISM_POINT_H
#define RINGKEEP_HSM_SIM_CORE_MECHANISM_POINT_H

#include "base/bytes.h"

#define DER_OCTET_STRING 0x04u

/* Returns the point in a CKA_EC_POINT value, which is either raw or a DER OCTET STRING. */
struct bytes object_point_of(struct bytes value);

#endif
