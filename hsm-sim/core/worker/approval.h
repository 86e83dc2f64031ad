/* SPDX-License-Identifier: Apache-2.0 */
/* Guarded keys in a worker. The approval is checked when the key is opened, and spent just before a
 * successful reply leaves, so a use that fails does not waste it. Worker thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_APPROVAL_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_APPROVAL_H

#include "hsm-sim/core/worker/internal.h"
#include "sks/annex.h"

static inline bool worker_approval_applies(const struct session_keys *keys)
{
    return (keys->session_info.annex & ANNEX_BIT(ANNEX_APPROVAL)) != 0;
}
/* Fetches the encoded rules for the session's keyring from the key manager. */
enum err worker_approval_rules(struct worker *w, uint64_t handle, struct buf *out) MUST_USE;
/* Checks the use of a key whose material and attributes are unsealed. Returns ERR_APPROVAL if it
 * needs approval, or ERR_KEY_GUARDED if it cannot be approved. */
enum err worker_approval_key(const struct key_use *u, struct bytes blob) MUST_USE;
/* Returns ERR_APPROVAL if extracting or cloning the blobs (proto/key/container.h) is unapproved. */
enum err worker_approval_transfer(struct worker *w,
                                  const struct core_request *r,
                                  struct bytes blobs) MUST_USE;
/* Spends w->approval. On failure the answer is wiped. */
enum err worker_approval_spend(struct worker *w, uint8_t *out, const struct answer *a) MUST_USE;

#endif
