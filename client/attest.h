/* SPDX-License-Identifier: Apache-2.0 */
/* Requests a key's attestation (proto/key/attestation.h). */
#ifndef RINGKEEP_CLIENT_ATTEST_H
#define RINGKEEP_CLIENT_ATTEST_H

#include "client/include/ringkeep.h"
#include "proto/key/attestation.h"

#define ATTESTATION_MAX (LIMIT_ATTESTATION_CLAIMS + ATTESTATION_OVERHEAD)

/* *size is the capacity of out on entry, and the length on return. */
enum err client_attest(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const uint8_t object_id[ID_SIZE],
                       struct bytes nonce,
                       uint8_t *out,
                       size_t *size) MUST_USE;

#endif
