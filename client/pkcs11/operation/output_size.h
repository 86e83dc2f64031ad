/* SPDX-License-Identifier: Apache-2.0 */
/* The size of a key's results, with which the module answers a length query by itself. */
#ifndef RINGKEEP_CLIENT_PKCS11_OPERATION_OUTPUT_SIZE_H
#define RINGKEEP_CLIENT_PKCS11_OPERATION_OUTPUT_SIZE_H

#include "base/bytes.h"

/* Returns the size of an asymmetric key's signatures or RSA results, or 0 for other keys. */
size_t p11_key_output_size(struct bytes attributes);

#endif
