/* SPDX-License-Identifier: Apache-2.0 */
/* Pure ML-DSA over a message of any size: the client computes the message hash mu (FIPS 204,
 * algorithms 2 and 7), and a core signs or verifies that. */
#ifndef RINGKEEP_CLIENT_EXTERNAL_MU_H
#define RINGKEEP_CLIENT_EXTERNAL_MU_H

#include "base/crypt/digest.h"
#include "client/include/ringkeep.h"

/* `use` describes a CKM_ML_DSA operation; its data is the start of the message. Add the rest with
 * digest_run_add. client_mu_end or digest_run_drop frees *out. */
enum err client_mu_begin(struct ringkeep_client *c,
                         const uint8_t *keyring_id,
                         const struct ringkeep_use *use,
                         struct digest_run **out) MUST_USE;
enum err client_mu_end(struct ringkeep_client *c,
                       const uint8_t *keyring_id,
                       const struct ringkeep_use *use,
                       struct digest_run *hash,
                       void *out,
                       size_t *size) MUST_USE;

#endif
