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
/* The encoded rules for the session's keyring. */
enum err worker_approval_rules(struct worker *w, uint64_t handle, struct buf *out) MUST_USE;
/* For a blob whose key material and attributes were opened. ERR_APPROVAL, ERR_KEY_GUARDED. */
enum err worker_approval_key(const struct key_use *u, struct bytes blob) MUST_USE;
/* Before a list of blobs (proto/key/container.h) is extracted or cloned. ERR_APPROVAL. */
enum err worker_approval_transfer(struct worker *w,
                                  const struct core_request *r,
                                  struct bytes blobs) MUST_USE;
/* Spends w->approval. On failure the answer is wiped. */
enum err worker_approval_spend(struct worker *w, uint8_t *out, const struct answer *a) MUST_USE;

#endif
